//! Separates the flags that select a cluster from the rest of a command line, and completes a line for kubectl. Pure.
//!
//! They cannot be global flags of clap, because verbs have flags of the same names, such as `topic consume -n 1`.

use std::collections::BTreeSet;
use std::ffi::OsString;

use clap::{Arg, Command};

#[cfg(test)]
mod tests;

const FLAGS: [&str; 5] = [
    "--cluster",
    "--namespace",
    "-n",
    "--context",
    "--kubeconfig",
];
/// Its own `--cluster` and `--namespace` also select the cluster.
const EXPORT: &str = "export";

pub(super) struct Split<'a> {
    pub(super) selection: Vec<OsString>,
    pub(super) rest: Vec<OsString>,
    verb: &'a Command,
    /// The last word is a flag without its value. Holds the possible values, if they are known.
    awaited: Option<Vec<String>>,
}

/// A flag after a verb that has such a flag is the verb's.
pub(super) fn split<'a>(root: &'a mut Command, words: &[OsString]) -> Split<'a> {
    root.build();
    let mut split = Split {
        selection: Vec::new(),
        rest: Vec::new(),
        verb: root,
        awaited: None,
    };
    let mut words = words.iter();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy();
        if text == "--" {
            split.rest.extend([word].into_iter().chain(words).cloned());
            break;
        }
        let flag = match text.split_once('=') {
            Some((name, _)) if name.starts_with("--") => name,
            _ if text.starts_with("--") => &text,
            _ => text.get(..2).unwrap_or_default(),
        };
        let own = split
            .verb
            .get_arguments()
            .find(|arg| spellings(arg).any(|name| name == flag));
        let selects = FLAGS.contains(&flag) && (own.is_none() || split.verb.get_name() == EXPORT);
        let takes_value = selects
            || own
                .and_then(Arg::get_num_args)
                .is_some_and(|n| n.min_values() > 0);
        let mut taken = vec![word.clone()];
        if takes_value && flag == text {
            taken.extend(words.next().cloned());
            let values = own.into_iter().flat_map(Arg::get_possible_values);
            split.awaited =
                (taken.len() == 1).then(|| values.map(|v| v.get_name().to_owned()).collect());
        }
        if selects {
            split.selection.extend(taken.iter().cloned());
        }
        if !selects || own.is_some() {
            split.rest.extend(taken);
        }
        split.verb = split.verb.find_subcommand(word).unwrap_or(split.verb);
    }
    split
}

/// The candidates for the last word, one a line, and then Cobra's directive: 4 forbids file names, 0 allows them.
pub(super) fn completions(root: &mut Command, words: &[OsString]) -> String {
    let typed = words
        .last()
        .map(|word| word.to_string_lossy())
        .unwrap_or_default();
    let Split { verb, awaited, .. } = split(root, &words[..words.len().saturating_sub(1)]);
    let directive = if awaited.as_ref().is_some_and(Vec::is_empty) {
        ":0\n"
    } else {
        ":4\n"
    };
    let candidates: BTreeSet<String> = if let Some(values) = awaited {
        values.into_iter().collect()
    } else if typed.starts_with('-') {
        let shown = verb.get_arguments().filter(|arg| !arg.is_hide_set());
        shown
            .flat_map(spellings)
            .chain(FLAGS.map(str::to_owned))
            .collect()
    } else {
        let shown = verb.get_subcommands().filter(|verb| !verb.is_hide_set());
        shown.map(|verb| verb.get_name().to_owned()).collect()
    };
    let fitting = candidates.iter().filter(|word| word.starts_with(&*typed));
    fitting
        .flat_map(|word| [word.as_str(), "\n"])
        .chain([directive])
        .collect()
}

fn spellings(arg: &Arg) -> impl Iterator<Item = String> {
    let long = arg.get_long().map(|name| format!("--{name}"));
    long.into_iter()
        .chain(arg.get_short().map(|letter| format!("-{letter}")))
}
