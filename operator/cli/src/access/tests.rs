use std::fs;

use super::*;

fn password(user: &str, password: &str) -> Option<Login> {
    let (user, password) = (user.to_owned(), Secret::new(password));
    Some(Login::Password { user, password })
}

#[test]
fn a_directory_gives_login_ca_and_address_and_a_flag_wins() {
    let dir = tempfile::tempdir().unwrap();
    let file = |name: &str, text: &str| {
        fs::write(dir.path().join(name), text).unwrap();
        Some(dir.path().join(name))
    };
    let mut flags = Flags {
        credentials: Some(dir.path().to_owned()),
        ..Flags::default()
    };
    let error = flags.access(Api::Admin).unwrap_err().to_string();
    assert!(error.contains("has no file 'username'"), "{error}");

    for (name, text) in [
        ("username", "app"),
        ("ca.crt", "CA"),
        ("admin-ca.crt", "ADMIN CA"),
        ("tls.crt", "CERT"),
        ("tls.key", "KEY"),
        ("admin-uri", "https://main:9644\n"),
    ] {
        file(name, text);
    }
    let access = flags.access(Api::Management).unwrap();
    assert_eq!(access.tls.trust, Trust::Pem("CA".into()));
    assert_eq!(access.tls.identity, Some(Secret::new("KEY\nCERT")));
    assert_eq!(
        flags.address(Api::Admin).unwrap().unwrap(),
        "https://main:9644"
    );
    assert_eq!(flags.address(Api::Management).unwrap(), None);

    file("password", "\u{feff} secret\r\n");
    let access = flags.access(Api::Admin).unwrap();
    assert_eq!(access.tls.trust, Trust::Pem("ADMIN CA".into()));
    assert_eq!(
        (access.login, access.tls.identity),
        (password("app", " secret"), None)
    );

    flags.token_file = file("token", "jwt\n");
    let login = flags.access(Api::Admin).unwrap().login;
    assert_eq!(login, Some(Login::Token(Secret::new("jwt"))));
}

#[test]
fn flags_that_cannot_be_used_are_named_and_no_secret_is_quoted() {
    let dir = tempfile::tempdir().unwrap();
    let file = |text: &str| {
        let path = dir.path().join(text.len().to_string());
        fs::write(&path, text).unwrap();
        Some(path)
    };
    let login = |password_file, token_file| Flags {
        login_user: Some("app".into()),
        password_file,
        token_file,
        ..Flags::default()
    };
    let lone_key = Flags {
        key_file: file("hunter2"),
        ..Flags::default()
    };
    for (flags, expected) in [
        (login(None, None), "go together"),
        (login(file("hunter2"), file("hunter2")), "not both"),
        (login(file("hunter2\nmore"), None), "one line"),
        (login(file(""), None), "one line"),
        (
            login(file(&"hunter2".repeat(1 << 18)), None),
            "more than 1 MiB",
        ),
        (
            login(Some(dir.path().join("absent")), None),
            "--password-file: cannot read",
        ),
        (lone_key, "needs --cert-file"),
    ] {
        let error = format!("{:#}", flags.access(Api::Admin).unwrap_err());
        assert!(
            error.contains(expected) && !error.contains("hunter2"),
            "{error}"
        );
    }
}

#[test]
fn credentials_leave_the_machine_in_plain_text_only_on_request() {
    let login = Access {
        login: password("app", "secret"),
        ..Access::default()
    };
    let mut tls = Access::default();
    tls.tls.trust = Trust::Pem("CA".into());
    for (address, access, expected) in [
        ("main:1", &Access::default(), Some("main:1")),
        ("main:1", &login, Some("https://main:1")),
        ("http://main:1", &login, Some("http://main:1")),
        ("[::1]:1", &login, Some("[::1]:1")),
        ("localhost:1", &tls, Some("https://localhost:1")),
        ("http://127.0.0.1:1", &tls, Some("http://127.0.0.1:1")),
        ("HTTP://main:1", &tls, None),
        ("http://localhost@main:1", &tls, None),
    ] {
        assert_eq!(
            with_scheme(address, access).ok().as_deref(),
            expected,
            "{address}"
        );
    }
}
