//! `/v1/vhosts/{vhost}/queues/{name}/conversion`.

use api::admin::Queue;
use axum::Json;
use axum::extract::{Path, State};
use machine::metadata::topology::conversion;

use super::error::Failure;
use super::{Api, queue};

pub(super) async fn begin(
    api: State<Api>,
    names: Path<(String, String)>,
) -> Result<Json<Queue>, Failure> {
    set(api, names, true).await
}

pub(super) async fn cancel(
    api: State<Api>,
    names: Path<(String, String)>,
) -> Result<Json<Queue>, Failure> {
    set(api, names, false).await
}

async fn set(
    api: State<Api>,
    names: Path<(String, String)>,
    is_wanted: bool,
) -> Result<Json<Queue>, Failure> {
    let (vhost, name) = &*names;
    let (_, found) = queue::find(&api, vhost, name)?;
    api.submit(conversion::command(&found, is_wanted)).await?;
    queue::show(api, names).await
}
