use std::io::Read;
use std::pin::pin;
use std::task::{Context, Waker};

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

#[tokio::test]
async fn localhost_is_one_port_on_both_loopback_addresses() {
    let listeners = bind("localhost", 0).await.unwrap();
    let addresses: Vec<SocketAddr> = listeners.iter().map(|l| l.local_addr().unwrap()).collect();
    assert!(addresses.iter().all(|a| a.ip().is_loopback()));
    assert!(addresses.iter().all(|a| a.port() == addresses[0].port()));
    assert!(addresses[0].is_ipv4());
}

#[tokio::test]
async fn a_port_in_use_is_refused_with_the_address() {
    let taken = bind("127.0.0.1", 0).await.unwrap();
    let port = taken[0].local_addr().unwrap().port();
    let error = bind("127.0.0.1", port).await.unwrap_err().to_string();
    assert!(error.contains(&format!("127.0.0.1:{port}")), "{error}");
    assert!(error.contains("choose another port"), "{error}");
}

#[tokio::test]
async fn a_connection_over_the_limit_is_closed_and_draining_waits_for_the_rest() {
    let listener = bind("127.0.0.1", 0).await.unwrap().remove(0);
    let address = listener.local_addr().unwrap();
    let stop = CancellationToken::new();
    let end = stop.child_token();
    let accepting = tokio::spawn(accept(
        listener,
        Proxies::default(),
        Connections::new(crate::Bounds {
            total_max: 1,
            per_address_max: 1,
            ..crate::Bounds::default()
        }),
        stop.clone(),
        move |stream, _| {
            let end = end.clone();
            async move {
                end.cancelled().await;
                drop(stream);
            }
        },
    ));
    let mut first = TcpStream::connect(address).await.unwrap();
    let mut second = TcpStream::connect(address).await.unwrap();
    assert_eq!(second.read(&mut [0]).await.unwrap_or_default(), 0);
    stop.cancel();
    assert_eq!(first.read(&mut [0]).await.unwrap_or_default(), 0);
    accepting.await.unwrap();
}

#[tokio::test]
async fn a_stop_ends_the_wait_for_evictions() {
    let listener = bind("127.0.0.1", 0).await.unwrap().remove(0);
    let address = listener.local_addr().unwrap();
    let [_admitted, mut waiting] = [(); 2].map(|()| std::net::TcpStream::connect(address).unwrap());
    let connections = Connections::new(crate::Bounds {
        total_max: 1,
        per_address_max: 1,
        ..crate::Bounds::default()
    });
    let _eviction = connections.may_free_room();
    let (stop, served) = (CancellationToken::new(), CancellationToken::new());
    let mut accepting = pin!(accept(
        listener,
        Proxies::default(),
        connections,
        stop.clone(),
        |_, _| {
            served.cancel();
            std::future::pending()
        }
    ));
    // The poll that serves the first connection also begins the wait for the second.
    tokio::select! {
        () = served.cancelled() => {}
        () = &mut accepting => panic!("the listener ended without a stop"),
    }
    stop.cancel();
    let _draining = accepting.poll(&mut Context::from_waker(Waker::noop()));
    // This read blocks the runtime, so the wait cannot time out.
    let patience = Some(Duration::from_secs(30));
    waiting.set_read_timeout(patience).unwrap();
    assert_eq!(Read::read(&mut waiting, &mut [0]).unwrap(), 0);
}

/// All connections wait in the backlog, and the runtime has one thread. So the listener reaches the limit before any task runs.
#[tokio::test]
async fn a_burst_of_silent_connections_keeps_no_client_out() {
    for (total_max, per_address_max) in [(8, usize::MAX), (usize::MAX, 64)] {
        let listener = bind("127.0.0.1", 0).await.unwrap().remove(0);
        let address = listener.local_addr().unwrap();
        let connect = || std::net::TcpStream::connect(address).unwrap();
        let mut clients: Vec<_> = (0..200).map(|_| connect()).collect();
        let connections = Connections::new(crate::Bounds {
            total_max,
            per_address_max,
            ..crate::Bounds::default()
        });
        let logins = crate::PendingLogins::within(512, &connections);
        let serve = move |mut stream: TcpStream, peer: SocketAddr| {
            let logins = logins.clone();
            async move {
                let login = logins.enter(peer.ip());
                stream.write_all(b"+").await.unwrap();
                login.unless_evicted(stream.read_u8()).await;
            }
        };
        tokio::spawn(accept(
            listener,
            Proxies::default(),
            connections,
            CancellationToken::new(),
            serve,
        ));
        for (nth, client) in clients.drain(..).enumerate().rev() {
            client.set_nonblocking(true).unwrap();
            let greeting = TcpStream::from_std(client).unwrap().read_u8().await;
            assert_eq!(greeting.ok(), Some(b'+'), "connection {nth}");
        }
    }
}

#[tokio::test]
async fn a_task_has_room_for_its_connection_only_once() {
    let connections = Connections::new(crate::Bounds {
        total_max: 1,
        per_address_max: 1,
        ..crate::Bounds::default()
    });
    let permit = connections.admit(Ipv4Addr::LOCALHOST.into()).unwrap();
    let state = [1_u8; 1_024];
    let serve = async move { assert_eq!(state.last(), Some(&1)) };
    let task = hold(permit, connections.may_free_room(), serve);
    assert!(size_of_val(&task) < state.len() + 256);
    assert_eq!(connections.open(), 1);
    task.await;
    assert_eq!(connections.open(), 0);
}
