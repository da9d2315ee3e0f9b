//! The flags that name an object store.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, anyhow, ensure};
use archive::{InvalidSetting, Location, Overview, Store};
use uuid::Uuid;

const HEADING: &str = "Object store";

#[derive(clap::Args)]
#[group(skip)]
pub(crate) struct Flags {
    /// s3://BUCKET/PATH, gs://BUCKET/PATH, az://CONTAINER/PATH, or a folder
    url: String,
    /// Only this timeline
    #[arg(long, value_name = "ID")]
    pub(crate) timeline: Option<Uuid>,
    /// The store's address, if it is not the provider's own [default for S3: AWS_ENDPOINT_URL]
    #[arg(long, value_name = "URL", help_heading = HEADING)]
    endpoint: Option<String>,
    /// S3's region [default: AWS_REGION]
    #[arg(long, help_heading = HEADING)]
    region: Option<String>,
    /// Directory with the keys of the store's Secret [default: variables such as AWS_ACCESS_KEY_ID, AZURE_STORAGE_ACCOUNT_KEY and GOOGLE_APPLICATION_CREDENTIALS]
    #[arg(long, value_name = "DIRECTORY", help_heading = HEADING)]
    keys_dir: Option<String>,
    /// PEM file with the CAs that verify the store [default: the public CAs]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    store_ca_file: Option<String>,
    /// Without keys, use the identity of this pod or machine, which may ask an instance metadata address
    #[arg(long, help_heading = HEADING)]
    workload_identity: bool,
}

impl Flags {
    /// The store, and at least one timeline.
    pub(super) async fn open(&self) -> Result<(Store, Vec<Overview>)> {
        let location = Location::read(&self.settings()?, "").map_err(refusal)?;
        let store = Store::open(&location.context("give the URL of an object store")?)?;
        let overviews = store.overviews(self.timeline).await?;
        let lacking = self.timeline.map(|id| format!("timeline {id}"));
        ensure!(
            !overviews.is_empty(),
            "the object store {} has no {}; give the URL that the cluster backs up to",
            store.identity(),
            lacking.as_deref().unwrap_or("backup")
        );
        Ok((store, overviews))
    }

    /// By the suffixes of the keys `millrace.object.store.*`.
    pub(crate) fn settings(&self) -> Result<BTreeMap<String, String>> {
        let url = if self.url.contains("://") {
            self.url.clone()
        } else {
            let folder = std::fs::canonicalize(&self.url).ok();
            let url = folder.and_then(|folder| reqwest::Url::from_file_path(folder).ok());
            let advice = "give a URL such as s3://BUCKET/PATH, or a folder that exists";
            url.context(advice)?.into()
        };
        let variables = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"];
        let usual = variables.iter().find_map(|name| std::env::var(name).ok());
        let usual = usual.filter(|_| url.starts_with("s3://"));
        let pairs = [
            ("url", Some(url)),
            ("endpoint", self.endpoint.clone().or(usual)),
            ("region", self.region.clone()),
            ("credentials.dir", self.keys_dir.clone()),
            ("ca.file", self.store_ca_file.clone()),
            (
                "workload.identity",
                Some(self.workload_identity.to_string()),
            ),
        ];
        let given = |(key, value): (&str, Option<String>)| Some((key.to_owned(), value?));
        Ok(pairs.into_iter().filter_map(given).collect())
    }
}

fn refusal(InvalidSetting { key, value, reason }: InvalidSetting) -> anyhow::Error {
    let flag = match key.as_str() {
        "url" => "the URL".to_owned(),
        "ca.file" => "--store-ca-file".to_owned(),
        "credentials.dir" => "--keys-dir".to_owned(),
        key => format!("--{key}"),
    };
    anyhow!("{flag} {value} cannot be used: {reason}")
}
