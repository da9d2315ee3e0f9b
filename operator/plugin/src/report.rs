//! An archive for a support request. It holds no Secret, ConfigMap or message, and all its JSON is redacted.

use std::io::Write;

use anyhow::Result;
use api::client::Admin;
use flate2::write::GzEncoder;
use futures::AsyncReadExt as _;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Event, PersistentVolumeClaim, Pod, Service};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ApiResource, DynamicObject, ListParams, LogParams};
use kube::{Api, ResourceExt as _};
use serde::Serialize;

use super::logs::CONTAINER;
use super::redact::redact;
use super::{Cluster, answer};

const LOG_LINES_MAX: i64 = 20_000;
const LOG_BYTES_MAX: i64 = 32 << 20;

#[derive(Debug, Default, Serialize)]
pub struct Contents {
    pub files: Vec<String>,
    /// Each part that could not be read, with the cause.
    pub missing: Vec<String>,
}

impl Cluster {
    /// Writes a tar.gz. A broken cluster still gets one, of the parts that can be read.
    pub async fn report<'a>(
        &'a self,
        out: &'a mut dyn Write,
        with_logs: bool,
        progress: &'a mut dyn FnMut(&str),
    ) -> Result<Contents> {
        let mut archive = Archive {
            tar: tar::Builder::new(GzEncoder::new(out, flate2::Compression::default())),
            folder: &self.name,
            contents: Contents::default(),
            progress,
        };
        archive.json("status", Box::pin(self.status()).await)?;
        self.add_objects(&mut archive).await?;
        match self.admin().await {
            Ok(admin) => add_brokers(&admin, &mut archive).await?,
            Err(error) => archive.add("brokers", Err(error))?,
        }
        match self.pods().await {
            _ if !with_logs => {}
            Ok(pods) => self.add_logs(&pods, &mut archive).await?,
            Err(error) => archive.add("logs", Err(error))?,
        }
        let about = serde_json::json!({
            "version": env!("CARGO_PKG_VERSION"),
            "time": Timestamp::now(),
            "missing": archive.contents.missing,
        });
        archive.json("report", anyhow::Ok(about))?;
        archive.tar.into_inner()?.finish()?;
        Ok(archive.contents)
    }

    async fn add_objects(&self, archive: &mut Archive<'_>) -> Result<()> {
        archive.json("kubernetes/brokercluster", anyhow::Ok(&self.object))?;
        let resources = self.resources(&mut archive.contents.missing).await;
        archive.json("kubernetes/resources", anyhow::Ok(&resources))?;
        let mut uids: std::collections::BTreeSet<_> =
            resources.iter().filter_map(|r| r.uid()).collect();
        uids.extend(self.object.uid());
        for kind in [
            ApiResource::erase::<StatefulSet>(&()),
            ApiResource::erase::<Pod>(&()),
            ApiResource::erase::<Service>(&()),
            ApiResource::erase::<PersistentVolumeClaim>(&()),
            ApiResource::erase::<PodDisruptionBudget>(&()),
        ] {
            let api =
                Api::<DynamicObject>::namespaced_with(self.client.clone(), &self.namespace, &kind);
            let objects = answer(api.list(&self.labelled()))
                .await
                .map(|list| list.items);
            uids.extend(objects.iter().flatten().filter_map(|object| object.uid()));
            archive.json(&format!("kubernetes/{}", kind.plural), objects)?;
        }
        let is_ours = |event: &Event| {
            event
                .involved_object
                .uid
                .as_ref()
                .is_some_and(|uid| uids.contains(uid))
        };
        let events = answer(self.api::<Event>().list(&ListParams::default())).await;
        let events = events.map(|list| list.into_iter().filter(is_ours).collect::<Vec<_>>());
        archive.json("kubernetes/events", events)
    }

    async fn add_logs(&self, pods: &[Pod], archive: &mut Archive<'_>) -> Result<()> {
        for pod in pods {
            let name = pod.name_any();
            archive.add(
                &format!("logs/{name}.log"),
                self.log_tail(&name, false).await,
            )?;
            let mut containers = pod
                .status
                .iter()
                .flat_map(|s| s.container_statuses.iter().flatten());
            if containers.any(|c| c.name == CONTAINER && c.restart_count > 0) {
                archive.add(
                    &format!("logs/{name}.previous.log"),
                    self.log_tail(&name, true).await,
                )?;
            }
        }
        Ok(())
    }

    async fn log_tail(&self, pod: &str, previous: bool) -> Result<Vec<u8>> {
        let params = LogParams {
            container: Some(CONTAINER.to_owned()),
            previous,
            tail_lines: Some(LOG_LINES_MAX),
            limit_bytes: Some(LOG_BYTES_MAX),
            ..LogParams::default()
        };
        let stream = answer(self.api::<Pod>().log_stream(pod, &params)).await?;
        let mut bytes = Vec::new();
        Box::pin(stream).read_to_end(&mut bytes).await?;
        Ok(bytes)
    }
}

async fn add_brokers(admin: &Admin, archive: &mut Archive<'_>) -> Result<()> {
    archive.json("brokers/cluster", admin.cluster().await)?;
    archive.json("brokers/features", admin.features().await)?;
    archive.json("brokers/configs", admin.configs().await)?;
    archive.json("brokers/topics", admin.topics().await)?;
    archive.json("brokers/groups", admin.groups().await)?;
    archive.json("brokers/shards", admin.shards().await)?;
    archive.json("brokers/rebalance", admin.rebalance().await)?;
    let queues = async {
        let mut queues = Vec::new();
        for vhost in admin.vhosts().await? {
            queues.extend(admin.queues(&vhost).await?);
        }
        anyhow::Ok(queues)
    };
    archive.json("brokers/queues", queues.await)
}

struct Archive<'a> {
    tar: tar::Builder<GzEncoder<&'a mut dyn Write>>,
    folder: &'a str,
    contents: Contents,
    progress: &'a mut dyn FnMut(&str),
}

impl Archive<'_> {
    fn json(
        &mut self,
        stem: &str,
        read: Result<impl Serialize, impl Into<anyhow::Error>>,
    ) -> Result<()> {
        let text = read.map_err(Into::into).and_then(|part| {
            let mut value = serde_json::to_value(part)?;
            redact(&mut value);
            anyhow::Ok(serde_json::to_vec_pretty(&value)?)
        });
        self.add(&format!("{stem}.json"), text)
    }

    /// Fails only if the archive cannot be written.
    fn add(&mut self, name: &str, read: Result<Vec<u8>>) -> Result<()> {
        (self.progress)(name);
        match read {
            Ok(bytes) => {
                let mut header = tar::Header::new_gnu();
                header.set_size(bytes.len().try_into()?);
                header.set_mode(0o644);
                header.set_uid(0);
                header.set_gid(0);
                header.set_mtime(Timestamp::now().as_second().unsigned_abs());
                let path = format!("{}-report/{name}", self.folder);
                self.tar.append_data(&mut header, path, bytes.as_slice())?;
                self.contents.files.push(name.to_owned());
            }
            Err(error) => self.contents.missing.push(format!("{name}: {error:#}")),
        }
        Ok(())
    }
}
