//! The inputs that local mode needs for the object stores of a BrokerCluster.

use operator::cluster::store_config;
use operator::credential_key;

use super::{Document, Error, Located, Manifests, Place, Problem, refuse};
use crate::store::Secrets;

impl Manifests {
    /// What the operator would refuse, although local mode takes it.
    #[must_use]
    pub fn only_for_local_mode(&self) -> Vec<Problem> {
        let Some(Located { resource, document }) = &self.cluster else {
            return Vec::new();
        };
        let refusals = store_config::folder_refusals(&resource.spec).into_iter();
        refusals
            .map(|of| document.problem(&format!("spec.{}.url", of.field), of.message))
            .collect()
    }

    /// Each Backup and Restore whose cluster is among the manifests, and lacks the field that it needs.
    pub(super) fn without_store(&self) -> Vec<Problem> {
        let Some(Located { resource, .. }) = &self.cluster else {
            return Vec::new();
        };
        let spec = &resource.spec;
        // `config` may set the same keys.
        let lacks_backup =
            spec.backup.is_none() && !spec.config.contains_key("millrace.backup.enable");
        let lacks_store =
            spec.object_store.is_none() && !spec.config.contains_key("millrace.object.store.url");
        let backups = self.backups.iter().filter(|_| lacks_backup);
        let restores = self.restores.iter().filter(|_| lacks_store);
        let problem = |document: &Document, field: &str| {
            let reason = format!(
                "a {} needs spec.{field} in its BrokerCluster",
                document.kind
            );
            document.problem("spec.clusterRef", reason)
        };
        let backups = backups.map(|of| problem(&of.document, "backup"));
        let restores = restores.map(|of| problem(&of.document, "objectStore"));
        backups.chain(restores).collect()
    }

    /// # Errors
    /// Each Secret that the manifests lack, or that cannot be used.
    pub(crate) fn store_secrets(&self) -> Result<Secrets, Error> {
        let (mut secrets, mut problems) = (Secrets::new(), Vec::new());
        if let Some(Located { resource, document }) = &self.cluster {
            for folder in store_config::secret_folders(&resource.spec) {
                let files = if folder.is_ca {
                    let pem = self.ca(document, &folder.field, &folder.secret);
                    pem.map(|pem| [(credential_key::CA.to_owned(), pem)].into())
                } else {
                    self.secrets.files(document, &folder.field, &folder.secret)
                };
                match files {
                    Ok(files) => drop(secrets.insert(folder.name, files)),
                    Err(problem) => problems.push(problem),
                }
            }
        }
        refuse(problems).map(|()| secrets)
    }

    pub(super) fn store_secrets_in_use(&self) -> Vec<Place> {
        let Some(Located { resource, document }) = &self.cluster else {
            return Vec::new();
        };
        let folders = store_config::secret_folders(&resource.spec).into_iter();
        folders
            .filter_map(|folder| self.secrets.place(document, &folder.secret))
            .collect()
    }
}
