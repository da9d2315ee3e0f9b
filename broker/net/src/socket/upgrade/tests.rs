use super::*;

const STRICT: Service = Service {
    subprotocols: &["new", "old"],
    needs_subprotocol: true,
    takes_text: false,
};

/// The example of RFC 6455.
const REQUEST: &str = "GET /ws?id=1 HTTP/1.1\r\nHost: broker:15676\r\nUpgrade: websocket\r\n\
    Connection: keep-alive, Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
    Sec-WebSocket-Protocol: old, new\r\nSec-WebSocket-Version: 13\r\n\r\n";

fn from_origin(origin: &str, listed: &[&str]) -> Result<bool, u16> {
    let request = REQUEST.replace("Upgrade: web", &format!("Origin: {origin}\r\nUpgrade: web"));
    let listed: Vec<_> = listed.iter().map(|&origin| origin.to_owned()).collect();
    match answer(request.as_bytes(), &STRICT, &listed) {
        Ok(accepted) => Ok(accepted.unwrap().is_cross_site),
        Err(refusal) => Err(refusal.status.as_u16()),
    }
}

#[test]
fn a_whole_request_gets_the_accept_key_and_the_preferred_subprotocol() {
    for len in 0..REQUEST.len() {
        assert_eq!(answer(&REQUEST.as_bytes()[..len], &STRICT, &[]), Ok(None));
    }
    let accepted = answer(REQUEST.as_bytes(), &STRICT, &[]).unwrap().unwrap();
    let end = "Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\nSec-WebSocket-Protocol: new\r\n\r\n";
    assert!(accepted.response.ends_with(end), "{accepted:?}");
    assert!(!accepted.is_cross_site);
}

#[test]
fn a_bad_request_gets_its_status() {
    let cookie = format!("Cookie: {}\r\nHost", "c".repeat(REQUEST_BYTES_MAX));
    let many = format!("{}Host", "A: b\r\n".repeat(200));
    for (good, bad, status) in [
        ("/ws", "/", 404),
        ("/ws", "/ws/more", 404),
        ("GET", "POST", 405),
        ("GET", "\x10\x0c\0\x04MQTT", 400),
        ("HTTP/1.1", "HTTP/1.0", 426),
        ("Upgrade: websocket\r\n", "", 426),
        ("Version: 13", "Version: 8", 426),
        ("dGhl", "", 400),
        ("old, new", "other", 400),
        ("\r\n\r\n", "\r\n\r\nearly", 400),
        ("Host", &cookie, 431),
        ("Host", &many, 431),
    ] {
        let refusal = answer(REQUEST.replace(good, bad).as_bytes(), &STRICT, &[]).unwrap_err();
        let response = refusal.response();
        assert!(
            response.starts_with(&format!("HTTP/1.1 {status} ")),
            "{good}: {response}"
        );
    }
}

#[test]
fn an_optional_subprotocol_is_left_out() {
    let service = Service {
        needs_subprotocol: false,
        ..STRICT
    };
    let request = REQUEST.replace("old, new", "other");
    let accepted = answer(request.as_bytes(), &service, &[]).unwrap().unwrap();
    assert!(!accepted.response.contains("Sec-WebSocket-Protocol"));
}

#[test]
fn only_listed_origins_pass() {
    let listed = ["https://App.example/"];
    assert_eq!(from_origin("https://app.example", &listed), Ok(false));
    assert_eq!(from_origin("https://app.example.org", &listed), Err(403));
    assert_eq!(from_origin("null", &listed), Err(403));
    assert!(answer(REQUEST.as_bytes(), &STRICT, &[listed[0].to_owned()]).is_ok());
}

#[test]
fn only_pages_of_this_machine_are_local() {
    for page in [
        "http://localhost:5173",
        "https://127.0.0.1",
        "http://[::1]:80",
    ] {
        assert_eq!(from_origin(page, &[LOCAL_PAGES]), Ok(true), "{page}");
    }
    for page in [
        "http://localhost.example",
        "null",
        "local pages",
        "http://10.0.0.1",
    ] {
        assert_eq!(from_origin(page, &[LOCAL_PAGES]), Err(403), "{page}");
    }
}

#[test]
fn without_a_list_every_other_origin_is_cross_site() {
    assert_eq!(from_origin("https://broker:15676", &[]), Ok(false));
    for other in [
        "http://broker:15676",
        "https://broker",
        "https://app.example",
        "null",
    ] {
        assert_eq!(from_origin(other, &[]), Ok(true), "{other}");
    }
}
