//! The rules and the Secrets of the links among the manifests.

use api::admin::LinkCredentials;
use crds::link::Link;
use operator::cluster::link_config;
use operator::plan::{self, Refusal};

use super::{Error, Located, Manifests, Place, Problem, refuse};

impl Manifests {
    pub(super) fn links_of_other_namespaces(&self) -> Vec<Problem> {
        let cluster = self.cluster.as_ref().map(|of| &of.resource);
        let refused = |link: &Located<Link>| {
            let refusal = plan::link::check_namespace(&link.resource, cluster).err()?;
            Some(problem(link, refusal))
        };
        self.links.iter().filter_map(refused).collect()
    }

    /// Only a warning, because an administrator may have set the list in the running brokers.
    pub(super) fn links_without_addresses(&self) -> Vec<Problem> {
        let Some(Located { resource, .. }) = &self.cluster else {
            return Vec::new();
        };
        let spec = &resource.spec;
        let has_list = link_config::property(spec).is_some()
            || spec.config.contains_key(api::config::allow::KEY);
        let reason = "the BrokerCluster allows no address: add the source to its spec.links.allow";
        let links = self.links.iter().filter(|_| !has_list);
        links
            .map(|link| link.document.problem("spec.clusterRef", reason))
            .collect()
    }

    pub(crate) fn link_credentials(
        &self,
        link: &Located<Link>,
    ) -> Result<LinkCredentials, Problem> {
        let Some((field, name)) = link.resource.spec.secret() else {
            return Ok(LinkCredentials::new());
        };
        let files = self
            .secrets
            .files(&link.document, &format!("spec.{field}"), name)?;
        let values = files.into_iter().map(|(key, text)| (key, text.into()));
        plan::link::credentials((field, name), values.collect()).map_err(|of| problem(link, of))
    }

    /// # Errors
    /// Each Secret of a link that the manifests lack, or that cannot be used.
    pub(crate) fn check_link_secrets(&self) -> Result<(), Error> {
        let failed = |link| self.link_credentials(link).err();
        refuse(self.links.iter().filter_map(failed).collect())
    }

    pub(super) fn link_secrets_in_use(&self) -> Vec<Place> {
        let place = |link: &Located<Link>| {
            let (_, name) = link.resource.spec.secret()?;
            self.secrets.place(&link.document, name)
        };
        self.links.iter().filter_map(place).collect()
    }
}

fn problem(link: &Located<Link>, refusal: Refusal) -> Problem {
    let field = format!("spec.{}", refusal.field);
    link.document.problem(&field, refusal.message)
}
