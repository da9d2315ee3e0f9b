//! Reports the names in this broker's users file to the metadata, which delete a user whose line is gone.

use std::time::Duration;

use broker_auth::Logins;
use broker_metadata as metadata;
use machine::metadata::command::{Command, Reply};
use machine::metadata::security::{DELETIONS_LEVEL, FileNames, Request};

const INTERVAL: Duration = Duration::from_secs(2);

/// Follows the file for as long as it is polled.
pub(super) async fn follow(logins: Logins, metadata: metadata::Handle) -> ! {
    let broker = metadata.this_broker();
    let mut previous = None;
    loop {
        let (users, image) = (logins.users().await, metadata.image());
        // The built-in user continues a user of the file that had its name.
        let built_in = users
            .built_in()
            .filter(|name| image.security.file_users.knows(name));
        let names: FileNames = users.file_names().chain(built_in).collect();
        let is_reported = names == image.security.file_users.of_broker(broker);
        if is_reported && !logins.has_file() {
            std::future::pending::<()>().await;
        }
        // A file that is written in place is empty for a moment, so two readings must agree.
        let is_settled = previous.as_ref() == Some(&names);
        if is_settled && !is_reported && image.level >= DELETIONS_LEVEL {
            let names = names.clone();
            let command = Command::Security(Request::ReportFileUsers { broker, names });
            // The next round repeats a report that has failed.
            if metadata.submit(command).await == Ok(Reply::Done) {
                tracing::info!("the users file is recorded");
            }
        }
        previous = Some(names);
        drop(image);
        tokio::time::sleep(INTERVAL).await;
    }
}
