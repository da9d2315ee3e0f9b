//! Which login `millrace logout` ends. `e2e/console/test_sign_on.py` has the logins at a real provider.

use std::net::TcpListener;
use std::process::Command;
use std::{fs, thread};

use serde_json::{Value, json};
use tempfile::TempDir;

/// A home with the logins `prod.json` and `other.json`, whose provider closes every connection. The profile `prod` uses the first.
struct Home(TempDir);

impl Home {
    fn new() -> Self {
        let provider = TcpListener::bind("127.0.0.1:0").unwrap();
        let issuer = format!("http://{}", provider.local_addr().unwrap());
        thread::spawn(move || provider.incoming().for_each(drop));
        let home = Self(tempfile::tempdir().unwrap());
        let tokens = json!({"bearer": "a.b.c", "refresh": "r", "renew_at_s": i64::MAX});
        let login = json!({"issuer": issuer, "client_id": "c", "scopes": [], "tokens": tokens});
        for file in ["prod.json", "other.json"] {
            fs::write(home.0.path().join(file), login.to_string()).unwrap();
        }
        home.run(
            "profile set prod --admin prod:9644 --token-file prod.json",
            &[],
        );
        home
    }

    /// All output of a command that succeeds.
    fn run(&self, words: &str, variables: &[(&str, &str)]) -> String {
        let output = Command::new(env!("CARGO_BIN_EXE_millrace"))
            .args(words.split(' '))
            .current_dir(self.0.path())
            .env_clear()
            .env("HOME", self.0.path())
            .envs(variables.iter().copied())
            .output()
            .unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success(), "{words}: {text}");
        text
    }

    fn has_tokens(&self, file: &str) -> bool {
        let text = fs::read(self.0.path().join(file)).unwrap();
        !serde_json::from_slice::<Value>(&text).unwrap()["tokens"].is_null()
    }
}

#[test]
fn a_flag_of_logout_wins_over_the_variables() {
    let (file, profile) = (
        ("MILLRACE_TOKEN_FILE", "other.json"),
        ("MILLRACE_PROFILE", "prod"),
    );
    for (words, variables, left) in [
        ("logout --profile prod", &[file][..], [false, true]),
        ("logout --token-file other.json", &[profile], [true, false]),
        ("logout", &[file, profile], [true, false]),
        (
            "logout",
            &[("MILLRACE_TOKEN_FILE", ""), profile],
            [false, true],
        ),
    ] {
        let home = Home::new();
        home.run(words, variables);
        let found = ["prod.json", "other.json"].map(|file| home.has_tokens(file));
        assert_eq!(found, left, "{words} with {variables:?}");
    }
}

#[test]
fn a_logout_while_the_provider_is_down_deletes_the_tokens_and_says_what_is_left() {
    let home = Home::new();
    let said = home.run("logout --profile prod", &[]);
    assert!(said.contains("deleted here, but not revoked"), "{said}");
    assert!(!home.has_tokens("prod.json"));
    let said = home.run("logout --profile prod", &[]);
    assert!(said.contains("nothing was changed"), "{said}");
}

#[test]
fn a_profile_can_be_changed_after_a_logout() {
    let home = Home::new();
    home.run("logout --profile prod", &[]);
    home.run("profile set prod --admin moved:9644", &[]);
}
