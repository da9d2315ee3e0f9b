use super::*;

fn root() -> Command {
    let output = Arg::new("output")
        .short('o')
        .global(true)
        .value_parser(["json", "table"]);
    let consume =
        Command::new("consume").args([Arg::new("count").short('n'), Arg::new("key").long("key")]);
    Command::new("millrace").subcommands([
        Command::new("topic")
            .arg(output)
            .subcommands([consume, Command::new("list")]),
        Command::new("export").arg(Arg::new("cluster").long("cluster")),
    ])
}

fn words(line: &str) -> Vec<OsString> {
    line.split(' ').map(Into::into).collect()
}

#[test]
fn a_verb_keeps_its_own_flags() {
    for [line, selection, rest] in [
        ["topic list -n shop", "-n shop", "topic list"],
        [
            "-nshop topic --context=a list",
            "-nshop --context=a",
            "topic list",
        ],
        [
            "-n topic topic consume t -n 1",
            "-n topic",
            "topic consume t -n 1",
        ],
        [
            "topic consume -n1 --namespace a",
            "--namespace a",
            "topic consume -n1",
        ],
        [
            "-n a topic consume --key --cluster",
            "-n a",
            "topic consume --key --cluster",
        ],
        ["topic list -n a -- -n b", "-n a", "topic list -- -n b"],
        ["export --cluster a", "--cluster a", "export --cluster a"],
        ["topic €uro -n", "-n", "topic €uro"],
    ] {
        let mut root = root();
        let split = split(&mut root, &words(line));
        assert_eq!(
            (split.selection, split.rest),
            (words(selection), words(rest))
        );
    }
}

#[test]
fn verbs_flags_and_values_are_completed() {
    for (line, expected) in [
        ("-n shop topic c", "consume\n:4\n"),
        ("topic consume --k", "--key\n--kubeconfig\n:4\n"),
        ("topic list -o ", "json\ntable\n:4\n"),
        ("--kubeconfig ", ":0\n"),
    ] {
        assert_eq!(completions(&mut root(), &words(line)), expected);
    }
}
