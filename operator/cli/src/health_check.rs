//! The binary under the names `sh`, `kafka-topics` and `kafka-broker-api-versions`, for the health checks of Compose files.
//!
//! Docker runs a check that is a string with `/bin/sh -c`. This is no shell: it starts no program but this binary, and it
//! refuses a whole line of which it does not know every part.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode, Stdio};

const KAFKA_TOOLS: [&str; 2] = ["kafka-broker-api-versions", "kafka-topics"];
/// They only hide output, which nobody but the log of the check reads.
const REDIRECTIONS: [&str; 5] = [
    "2>&1",
    "&>/dev/null",
    "1>/dev/null",
    "2>/dev/null",
    ">/dev/null",
];
const ADVICE: &str = "this image has no shell and none of Kafka's scripts, and runs only the usual health checks; \
                      use [CMD, /millrace, health], or another verb of /millrace";

/// A shell's exit code for an unknown command. Testcontainers for Go repeats its check of a port after any other failure.
const NOT_FOUND: u8 = 127;

/// A command line of this binary, with the name under which it runs.
type Step = Vec<String>;

pub(crate) fn is_program(name: &str) -> bool {
    name == "sh" || KAFKA_TOOLS.contains(&name.trim_end_matches(".sh"))
}

/// `words` lacks the program. A check that fails exits with 1, because Docker reserves 2.
pub(crate) fn run(program: &str, words: &[OsString]) -> ExitCode {
    let words = words.iter().map(|word| word.to_string_lossy().into_owned());
    let words = Vec::from_iter([program.to_owned()].into_iter().chain(words));
    let steps = match &words[..] {
        [shell, flag, line] if shell == "sh" && flag == "-c" => of_line(line),
        command => of_command(command),
    };
    let Some(steps) = steps else {
        eprintln!("{program}: {ADVICE}");
        return match program {
            "sh" => ExitCode::from(NOT_FOUND),
            _ => ExitCode::FAILURE,
        };
    };
    for (nth, step) in (1..).zip(&steps) {
        match start(step, nth == steps.len()) {
            Ok(true) => {}
            Ok(false) => return ExitCode::FAILURE,
            Err(error) => {
                eprintln!("{program}: cannot run millrace: {error}");
                return ExitCode::FAILURE;
            }
        }
    }
    ExitCode::SUCCESS
}

fn start(step: &[String], is_last: bool) -> std::io::Result<bool> {
    let mut command = Command::new(std::env::current_exe()?);
    if let [name, words @ ..] = step {
        command.arg0(name).args(words);
    }
    if !is_last {
        command.stdout(Stdio::null());
    }
    Ok(command.status()?.success())
}

/// Commands with `&&` between them, and perhaps `|| exit 1` at the end.
fn of_line(line: &str) -> Option<Vec<Step>> {
    let line = Some(line.trim()).filter(|line| !line.contains('\n'))?;
    let mut words = shlex::split(&line.replace("> /dev/null", ">/dev/null"))?;
    words.retain(|word| !REDIRECTIONS.contains(&word.as_str()));
    let words = match &words[..] {
        [rest @ .., or, exit, code] if or == "||" && exit == "exit" && code == "1" => rest,
        all => all,
    };
    let is_syntax = |word: &String| word.contains(['$', '`', '|', '&', ';', '<', '>', '(', ')']);
    let mut steps = Vec::new();
    for command in words.split(|word| word == "&&") {
        if command.iter().any(is_syntax) {
            return None;
        }
        steps.extend(of_command(command)?);
    }
    Some(steps)
}

fn of_command(command: &[String]) -> Option<Vec<Step>> {
    let (path, words) = command.split_first()?;
    let name = path.rsplit('/').next()?;
    let words = Vec::from_iter(words.iter().map(String::as_str));
    let step = |words: &[&str]| Vec::from_iter(words.iter().map(|word| (*word).to_owned()));
    let health = step(&["millrace", "health"]);
    match (name.trim_end_matches(".sh"), &words[..]) {
        ("millrace" | "rabbitmqctl" | "rabbitmq-diagnostics", _) => {
            Some(vec![step(&[&[name], &words[..]].concat())])
        }
        ("nc", ["-z" | "-zv" | "-vz", "localhost" | "127.0.0.1", _]) => Some(vec![health]),
        ("kafka-broker-api-versions", _) if without_connection(&words).is_empty() => {
            Some(vec![health])
        }
        ("kafka-topics", _) if without_connection(&words) == ["--list"] => {
            Some(vec![health, step(&["millrace", "topic", "list"])])
        }
        _ => None,
    }
}

/// A health check asks the broker of its own container, so the address and the login are not needed.
fn without_connection<'a>(words: &[&'a str]) -> Vec<&'a str> {
    let (mut words, mut rest) = (words.iter().copied(), Vec::new());
    let is_option = |word| matches!(word, "--bootstrap-server" | "--command-config");
    while let Some(word) = words.next() {
        if is_option(word) {
            words.next();
        } else if !word
            .split_once('=')
            .is_some_and(|(name, _)| is_option(name))
        {
            rest.push(word);
        }
    }
    rest
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_line_runs_only_if_every_part_is_known() {
        for (line, expected) in [
            (
                "rabbitmq-diagnostics -q ping\n",
                "rabbitmq-diagnostics -q ping",
            ),
            (
                "rabbitmqctl status > /dev/null 2>&1 && /millrace health || exit 1",
                "rabbitmqctl status, millrace health",
            ),
            (
                "/opt/kafka/bin/kafka-topics.sh --list --bootstrap-server=kafka:9092",
                "millrace health, millrace topic list",
            ),
            (
                "kafka-broker-api-versions --bootstrap-server 'a:1'",
                "millrace health",
            ),
            ("nc -z localhost 9092", "millrace health"),
            ("nc -z zookeeper 2181", "refused"),
            (
                "kafka-topics --create --topic a --bootstrap-server a:1",
                "refused",
            ),
            ("rabbitmqctl status | grep -q running", "refused"),
            ("rabbitmqctl status; exit 0", "refused"),
            ("rabbitmqctl status\nrabbitmqctl stop", "refused"),
            ("rabbitmqctl add_user a $PASSWORD", "refused"),
            ("rabbitmqctl status && curl localhost:15672", "refused"),
            ("rabbitmqctl status &&", "refused"),
            ("", "refused"),
        ] {
            let steps = super::of_line(line).unwrap_or_else(|| vec![vec!["refused".to_owned()]]);
            let steps = Vec::from_iter(steps.iter().map(|step| step.join(" ")));
            assert_eq!(steps.join(", "), expected, "{line}");
        }
    }
}
