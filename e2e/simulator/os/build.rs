//! Compiles `preload.rs` to the shared library that each simulated process loads.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=preload.rs");
    let variable = |name| env::var(name).expect("cargo sets it");
    let status = Command::new(variable("RUSTC"))
        .args([
            "--edition=2024",
            "--crate-type=cdylib",
            "-Cpanic=abort",
            "-O",
        ])
        .args(["--target", &variable("TARGET"), "preload.rs", "-o"])
        .arg(Path::new(&variable("OUT_DIR")).join("preload.so"))
        .status();
    assert!(status.expect("rustc runs").success());
}
