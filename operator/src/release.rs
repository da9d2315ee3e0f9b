//! Lets go of everything, for uninstalling: without an operator nobody would ever remove a finalizer,
//! and deleting a resource would hang.

use crds::backup::Backup;
use crds::consumer_group::ConsumerGroup;
use crds::event_contract::EventContract;
use crds::exchange::Exchange;
use crds::link::Link;
use crds::queue::Queue;
use crds::restore::Restore;
use crds::schema::Schema;
use crds::topic::Topic;
use crds::user::User;
use kube::Client;
use kube::api::ListParams;

use crate::error::{Doing, Error};
use crate::finalizer;
use crate::parsed::Parsed;
use crate::scope::Scope;
use crate::status::Kind;

/// Removes the finalizer from every resource in `scope`. What they stand for in the
/// brokers stays.
pub(crate) async fn all(client: &Client, scope: &Scope) -> Result<(), Error> {
    kind::<Topic>(client, scope).await?;
    kind::<Queue>(client, scope).await?;
    kind::<Exchange>(client, scope).await?;
    kind::<ConsumerGroup>(client, scope).await?;
    kind::<Schema>(client, scope).await?;
    kind::<EventContract>(client, scope).await?;
    kind::<Backup>(client, scope).await?;
    kind::<Restore>(client, scope).await?;
    kind::<Link>(client, scope).await?;
    kind::<User>(client, scope).await
}

async fn kind<K: Kind>(client: &Client, scope: &Scope) -> Result<(), Error> {
    for api in scope.apis::<Parsed<K>>() {
        let objects = match api.list(&ListParams::default()).await {
            // The definition is gone already.
            Err(kube::Error::Api(e)) if e.code == 404 => return Ok(()),
            answer => answer.doing("list the resources")?,
        };
        for object in objects {
            finalizer::set(client, &object, false).await?;
        }
    }
    Ok(())
}
