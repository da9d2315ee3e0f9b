//! Both messages of a SCRAM client, with a line break between them. No input may log in: it does not know the password.
#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use machine::metadata::credential::{Mechanism, Scram};

#[path = "../../src/scram.rs"]
#[allow(dead_code)]
mod scram;

static KEYS: LazyLock<Scram> =
    LazyLock::new(|| scram::derive(Mechanism::Sha256, b"not in any seed", b"salt", 1));

fuzz_target!(|data: &[u8]| {
    let mut messages = data.splitn(2, |byte| *byte == b'\n');
    let Some(first) = messages.next().and_then(scram::ClientFirst::parse) else {
        return;
    };
    assert!(!first.user.is_empty());
    let challenge = first.challenge(&KEYS.salt, KEYS.iterations, "server");
    assert_eq!(
        challenge.verify(
            Mechanism::Sha256,
            &KEYS,
            messages.next().unwrap_or_default()
        ),
        None
    );
});
