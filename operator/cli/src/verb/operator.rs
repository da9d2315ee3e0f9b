//! `millrace operator`, and the wait that its pods begin with.

use std::path::{Path, PathBuf};

use anyhow::Result;
use operator::args::Args;
use operator::await_rack::{RACK_FILE, Source};

use crate::{output, runtime};

pub(crate) fn run(args: Args) -> Result<()> {
    crate::log::install("info");
    runtime::all_cores(operator::run(args))
}

/// Never fails: a broker without a rack is better than none.
pub(crate) fn await_rack(file: &Path) -> Result<()> {
    crate::log::install("info");
    let rack_file = std::env::var_os(RACK_FILE).map(PathBuf::from);
    output::print(
        match operator::await_rack::await_rack(file, rack_file.as_deref()) {
            Source::Operator => "the rack is there\n",
            Source::Volume => "no operator answered; the broker keeps its saved rack\n",
            Source::Nowhere => "the rack did not come\n",
        },
    )
}
