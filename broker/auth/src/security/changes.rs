//! Signals changes of users, permissions and ACLs.

use std::sync::Arc;

use machine::metadata::changes::{Change, Changes};
use machine::metadata::image::{Image, Vhost};
use tokio::sync::watch;

pub(super) async fn report(mut images: watch::Receiver<Arc<Image>>, changed: watch::Sender<()>) {
    let mut before = images.borrow_and_update().clone();
    while images.changed().await.is_ok() && !changed.is_closed() {
        let after = images.borrow_and_update().clone();
        if !grants_the_same(&before, &after) {
            changed.send_replace(());
        }
        before = after;
    }
}

/// Compares by identity, so it may say false for equal grants.
fn grants_the_same(before: &Image, after: &Image) -> bool {
    let keeps_permissions = |vhost: Change<&Arc<Vhost>>| {
        vhost.before.is_none_or(|before| {
            vhost
                .after
                .is_some_and(|after| after.permissions.ptr_eq(&before.permissions))
        })
    };
    before.security.acls.is_same(&after.security.acls)
        && before.users.ptr_eq(&after.users)
        && Changes::between(before, after)
            .vhosts()
            .all(|(_, vhost)| keeps_permissions(vhost))
}
