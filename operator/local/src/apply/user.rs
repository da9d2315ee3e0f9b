//! Users of a local cluster. A directory stands for each user's Secret.

use std::io::Write;

use api::admin::Outcome;
use api::secret::Secret;
use crds::cluster_ref::ClusterRef;
use crds::deletion::DeletionPolicy;
use crds::user::{Authentication, Permission, Tag, User, UserSpec};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use operator::user::change::{Change, differences};
use operator::user::credentials::{self, Credentials};
use operator::user::entries::{self, Endpoints, Entries, key};
use operator::user::{no_certificates, summary};
use operator::{found, is_paused, plan};

use super::{Failure, Row, Run, paused, protected, retry};
use crate::layout::Layout;
use crate::private::{self, Directory};
use crate::security::{ADMINISTRATOR, Settings};

const HISTORY: &str = ".password-history";
/// The names of the files that the last start wrote. Other files in the directory are left alone.
const WRITTEN: &str = ".files";

impl<W: Write> Run<'_, W> {
    /// `given` is the value behind the user's `secretKeyRef`.
    pub(super) async fn user(&self, user: &User, given: Option<Secret>) -> Result<Row, Failure> {
        if is_paused(user) {
            return Ok(paused());
        }
        let grants = plan::user::grants(user)?;
        let dir = Directory::open(self.layout.user_dir(&user.name_any()))?;
        let held = read(&dir, user)?;
        let next = self.credentials(user, &held, given)?;
        let observed = found(retry(|| self.admin.user(user.broker_name())).await)?;
        if let Some(observed) = &observed {
            let changes = differences(observed, &grants, &held, &next);
            if let Some(row) =
                protected(user.spec.adoption_policy, user.spec.drift_policy, &changes)
            {
                return Ok(row);
            }
        }
        let change = Change {
            user,
            observed: observed.as_ref(),
            grants: &grants,
            published: held.password_text(),
            password: next.password_text(),
        };
        let put = retry(|| change.send(self.admin)).await?;
        let ca = self.authority.map(|ca| ca.identity().certificate.clone());
        let files = entries::of(user, &next, &endpoints(self.layout, ca));
        write(&dir, files, &next)?;
        let result = match put.outcome {
            Outcome::Created => "created",
            Outcome::Altered => "altered",
            Outcome::Unchanged => "unchanged",
        };
        let mut detail = format!("{}; see {}", summary(&put.object), dir.path().display());
        if self.layout.security.is_none() && !grants.acls.is_empty() {
            detail += "; ACLs restrict nobody without --tls";
        }
        Ok((result, detail))
    }

    /// Gives the generated administrator every right in every virtual host that exists now.
    pub(super) async fn administrator(&self) -> Result<(), Failure> {
        let security = self.layout.security.as_ref();
        let Some(settings) = security.filter(|settings| settings.generates_administrator) else {
            return Ok(());
        };
        let mut vhosts = retry(|| self.admin.vhosts()).await?;
        // The first one is that of the AMQP URI.
        vhosts.sort_by_key(|vhost| vhost != "/");
        self.user(&administrator(settings, vhosts), None)
            .await
            .map(drop)
    }

    fn credentials(
        &self,
        user: &User,
        held: &Credentials,
        given: Option<Secret>,
    ) -> Result<Credentials, Failure> {
        let now = Timestamp::now().as_second();
        let password = credentials::password(
            user,
            held.password.as_ref(),
            given,
            now,
            credentials::generate,
        );
        let mut identity = None;
        if user.spec.authentication.has_certificate() {
            let authority = self.authority.ok_or_else(no_certificates)?;
            identity = Some(credentials::identity(
                user,
                held.identity.as_ref(),
                authority,
                now,
            )?);
        }
        Ok(Credentials { password, identity })
    }
}

fn administrator(settings: &Settings, vhosts: Vec<String>) -> User {
    let everything = |vhost| Permission {
        vhost,
        configure: ".*".to_owned(),
        write: ".*".to_owned(),
        read: ".*".to_owned(),
    };
    let spec = UserSpec {
        cluster_ref: ClusterRef {
            name: String::new(),
            namespace: None,
        },
        name: None,
        authentication: if settings.takes_certificates() {
            Authentication::PasswordAndCertificate
        } else {
            Authentication::Password
        },
        password: None,
        certificate: None,
        secret: None,
        acls: Vec::new(),
        permissions: vhosts.into_iter().map(everything).collect(),
        topic_permissions: Vec::new(),
        tags: vec![Tag::Administrator],
        quotas: None,
        limits: None,
        deletion_policy: DeletionPolicy::Retain,
        adoption_policy: None,
        drift_policy: None,
    };
    User::new(ADMINISTRATOR, spec)
}

fn endpoints(layout: &Layout, ca: Option<String>) -> Endpoints {
    let mechanism = layout
        .security
        .as_ref()
        .and_then(|s| s.spec.mechanisms.first());
    let (scheme, ports) = (layout.http_scheme(), layout.main_ports());
    let host = layout.reach.host();
    let uri_entry = |(plugin, port): (_, u16)| {
        let address = format!("{host}:{port}");
        operator::cluster::plugins::uri_entry(plugin, layout.security.is_some(), &address)
    };
    Endpoints {
        kafka: layout.addresses("KAFKA").join(","),
        mechanism: mechanism.map(|mechanism| mechanism.name().to_owned()),
        kafka_by_certificate: layout.kafka_mtls_addresses(),
        amqp_host: host.clone(),
        amqp_port: ports.amqp.into(),
        admin_uri: format!("{scheme}://localhost:{}", ports.admin),
        management_uri: Some(format!("{scheme}://{host}:{}", ports.management)),
        registry_uri: layout.registry_urls().into_iter().next(),
        plugin_uris: layout.plugin_ports().map(uri_entry).collect(),
        external: Vec::new(),
        ca,
        admin_ca: None,
    }
}

/// The credentials of another `spec.name` are not this user's.
fn read(dir: &Directory, user: &User) -> Result<Credentials, private::Error> {
    if dir.read(key::USERNAME)?.as_deref() != Some(user.broker_name()) {
        return Ok(Credentials::default());
    }
    let mut files = Entries::new();
    for name in [key::PASSWORD, key::CERTIFICATE, key::PRIVATE_KEY] {
        files.extend(dir.read(name)?.map(|text| (name.to_owned(), text)));
    }
    let value = |name: &str| files.get(name).cloned().map(String::into_bytes);
    Ok(entries::credentials(value, dir.read(HISTORY)?.as_deref()))
}

fn write(dir: &Directory, files: Entries, credentials: &Credentials) -> Result<(), private::Error> {
    let before = dir.read(WRITTEN)?.unwrap_or_default();
    for stale in before
        .lines()
        .filter(|name| !files.contains_key(*name) && !name.contains('/'))
    {
        dir.remove(stale)?;
    }
    for (name, text) in &files {
        dir.write(name, text)?;
    }
    // After the password: a crash in between then repeats a rotation, and does not lose it.
    let history = credentials
        .password
        .as_ref()
        .map(|password| password.history);
    dir.write(
        HISTORY,
        &serde_json::to_string(&history).unwrap_or_default(),
    )?;
    dir.write(WRITTEN, &Vec::from_iter(files.into_keys()).join("\n"))
}
