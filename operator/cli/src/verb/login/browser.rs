//! The code flow with a browser on this machine, which brings the code to a port on loopback (RFC 8252).

use std::net::Ipv4Addr;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result};
use broker::auth::oidc::{Attempt, Client, Tokens};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::output::note;

const PATH: &str = "/callback";
const REQUEST_BYTES_MAX: u64 = 64 << 10;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// A browser opens connections that it does not use.
const CONNECTIONS_MAX: usize = 16;

pub(super) async fn log_in(client: &Client, scopes: &[String], port: u16) -> Result<Tokens> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener = listener.with_context(|| {
        format!("cannot listen on 127.0.0.1:{port}; give another --port, or use --device")
    })?;
    let (attempt, redirect_uri) = (
        Attempt::begin()?,
        format!("http://{}{PATH}", listener.local_addr()?),
    );
    let url = client.authorization_url(&attempt, &redirect_uri, scopes)?;
    note(&format!(
        "log in with a browser on this machine, or else use --device: {url}"
    ));
    open(url.as_str());
    let mut requests = JoinSet::new();
    loop {
        let (mut stream, query) = tokio::select! {
            accepted = listener.accept(), if requests.len() < CONNECTIONS_MAX => {
                requests.spawn(timeout(REQUEST_TIMEOUT, read_query(accepted?.0)));
                continue;
            }
            Some(read) = requests.join_next() => match read {
                Ok(Ok(Some(request))) => request,
                _ => continue,
            },
        };
        let Some(code) = attempt.code(&query) else {
            answer(
                &mut stream,
                "404 Not Found",
                "This request does not belong to the login.",
            )
            .await;
            continue;
        };
        let tokens = async { client.redeem(&attempt, &redirect_uri, &code?).await }.await;
        match tokens {
            Ok(_) => {
                answer(
                    &mut stream,
                    "200 OK",
                    "You are logged in. Go back to the terminal.",
                )
                .await
            }
            Err(_) => {
                answer(
                    &mut stream,
                    "403 Forbidden",
                    "The login has failed. The terminal has the cause.",
                )
                .await
            }
        }
        return Ok(tokens?);
    }
}

/// The user has the address, so a missing browser is no failure.
fn open(url: &str) {
    let default = if cfg!(target_os = "macos") {
        "open"
    } else {
        "xdg-open"
    };
    let program = std::env::var_os("BROWSER").unwrap_or_else(|| default.into());
    let _started = Command::new(program)
        .arg(url)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn();
}

/// Also reads the headers, because closing a socket with unread bytes would reset the answer.
async fn read_query(mut stream: TcpStream) -> Option<(TcpStream, String)> {
    let mut lines = BufReader::new((&mut stream).take(REQUEST_BYTES_MAX)).lines();
    let first = lines.next_line().await.ok()??;
    while !lines.next_line().await.ok()??.is_empty() {}
    let target = first.split(' ').nth(1)?;
    let query = target
        .strip_prefix(PATH)
        .and_then(|rest| rest.strip_prefix('?'));
    Some((stream, query.unwrap_or_default().to_owned()))
}

async fn answer(stream: &mut TcpStream, status: &str, text: &str) {
    let length = text.len();
    let response = format!(
        "HTTP/1.1 {status}\r\ncontent-type: text/plain\r\ncontent-length: {length}\r\ncache-control: no-store\r\nconnection: close\r\n\r\n{text}"
    );
    let _sent = stream.write_all(response.as_bytes()).await;
}
