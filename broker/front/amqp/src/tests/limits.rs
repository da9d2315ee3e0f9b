//! What a user may have open.

use amqp_wire::method::{Method, channel, connection};
use machine::metadata::command::Command;
use machine::metadata::user::User;

use super::Fixture;

#[tokio::test]
async fn channels_of_a_user_are_counted_over_its_connections() {
    let fixture = Fixture::new().await;
    let (mut first, mut second) = (fixture.client().await, fixture.client().await);
    let guest = User {
        name: "guest".into(),
        password_hash: "".into(),
        hashing_algorithm: "rabbit_password_hashing_sha256".into(),
        tags: Vec::new(),
        limits: [("max-channels", 2_i64)].into_iter().collect(),
    };
    let limited = fixture.front.metadata.submit(Command::PutUser(guest));
    limited.await.unwrap();

    first.ask(channel::Close::default()).await;
    second.say(2, channel::Open::default()).await;
    assert_eq!(second.hear().await, channel::OpenOk::default().into());
    let refused = first.ask(channel::Open::default()).await;
    let Method::Connection(connection::Method::Close(close)) = refused else {
        panic!("expected a close, got {refused:?}");
    };
    assert_eq!(
        (close.reply_code, close.reply_text.as_str()),
        (
            530,
            "NOT_ALLOWED - number of channels opened for user 'guest' has reached the maximum allowed user limit of (2)"
        )
    );
}
