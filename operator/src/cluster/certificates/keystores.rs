//! The contents of the brokers' Secret and of the clients' CA bundle. Pure, apart from new keys.
//!
//! A certificate from a Secret that the spec names is copied once it has passed its checks. So the last good one survives a broken
//! Secret, also in a new pod. Until the first good one, the built-in CA signs a substitute, so that brokers can start.

use std::collections::BTreeMap;
use std::time::Duration;

use crds::broker_cluster::OAuth;
use uuid::Uuid;

use super::authority::Ca;
use super::file::{self, Files};
use super::given;
use super::wanted::{Server, Source};
use crate::cluster::client_access::{ADMIN_CA_KEY, CA_BUNDLE_KEY};
use crate::cluster::report::first_of;
use crate::pki::{self, Certificate, Identity, Leaf};

#[cfg(test)]
mod tests;

/// A Secret that the spec names.
pub(super) struct Supplied {
    /// Starts a sentence about it.
    pub(super) subject: String,
    /// The error ends that sentence.
    pub(super) files: Result<Files, String>,
}

pub(super) struct Inputs {
    pub(super) internal: Leaf,
    pub(super) servers: Vec<Server>,
    /// By the name of a server, or by [`file::CLIENTS_CA`] or [`file::JWKS_CA`].
    pub(super) supplied: BTreeMap<String, Supplied>,
    /// The values of the pods' configurations. A file that one of them names stays.
    pub(super) in_use: Vec<String>,
    pub(super) lifetime: Duration,
    pub(super) now: i64,
}

#[derive(Default)]
pub(super) struct Keystores {
    pub(super) brokers: Files,
    pub(super) bundle: Files,
    /// One sentence each.
    pub(super) problems: Vec<String>,
    /// A source has never had usable contents, so the spec is not in effect.
    pub(super) is_incomplete: bool,
}

/// `held` is the brokers' Secret as it is. The result equals it unless something is due.
pub(super) fn plan(ca: &Ca, held: &Files, inputs: &Inputs) -> Result<Keystores, pki::Error> {
    let mut plan = Plan {
        ca,
        held,
        inputs,
        out: Keystores::default(),
    };
    let built_in = ca.bundle();
    for (name, text) in held {
        if inputs.in_use.contains(&file::path(name)) {
            plan.put(name, text.clone());
        }
    }
    plan.put(file::CA, built_in.clone());
    plan.issue(file::INTERNAL, &inputs.internal)?;
    let token = held.get(file::TOKEN_KEY).cloned().unwrap_or_else(token_key);
    plan.put(file::TOKEN_KEY, token);
    let of_clients = plan.authorities(file::CLIENTS_CA).unwrap_or_default();
    plan.put(file::CLIENTS_CA, format!("{built_in}{of_clients}"));
    if inputs.supplied.contains_key(file::JWKS_CA) {
        // The substitute verifies no issuer of tokens.
        let of_issuer = plan.authorities(file::JWKS_CA);
        plan.put(file::JWKS_CA, of_issuer.unwrap_or_else(|| built_in.clone()));
    }
    plan.client_secret();
    let mut trusted = Vec::new();
    for server in inputs.servers.iter().chain(&leaving(held, inputs)) {
        let ca = plan.server(server)?.unwrap_or_else(|| built_in.clone());
        if !trusted.contains(&ca) {
            trusted.push(ca);
        }
    }
    let (mut out, trusted) = (plan.out, trusted.concat());
    if !trusted.is_empty() {
        out.bundle.insert(CA_BUNDLE_KEY.to_owned(), trusted);
    }
    out.bundle.insert(ADMIN_CA_KEY.to_owned(), built_in);
    Ok(out)
}

/// The servers that the spec no longer has, and that a pod still runs. They keep their names and their CA.
fn leaving(held: &Files, inputs: &Inputs) -> Vec<Server> {
    let server = |(key, keystore): (&String, &String)| {
        let name = key.strip_suffix(&file::keystore(""))?;
        let is_wanted = name == file::INTERNAL || inputs.servers.iter().any(|s| s.name == name);
        if is_wanted || !inputs.in_use.contains(&file::path(key)) {
            return None;
        }
        Some(Server {
            name: name.to_owned(),
            source: Source::Held,
            hosts: Certificate::parse(keystore).ok()?.leaf.hosts,
            advertised: Vec::new(),
        })
    };
    held.iter().filter_map(server).collect()
}

/// 244 random bits from the operating system.
fn token_key() -> String {
    format!("{}{}", Uuid::new_v4().simple(), Uuid::new_v4().simple())
}

struct Plan<'a> {
    ca: &'a Ca,
    held: &'a Files,
    inputs: &'a Inputs,
    out: Keystores,
}

impl Plan<'_> {
    fn put(&mut self, name: &str, text: String) {
        self.out.brokers.insert(name.to_owned(), text);
    }

    fn issue(&mut self, name: &str, leaf: &Leaf) -> Result<(), pki::Error> {
        let (signer, now, name) = (&self.ca.signer, self.inputs.now, file::keystore(name));
        let keystore = match self.held.get(&name) {
            Some(held) if signer.is_current(&Identity::from_keystore(held), leaf, now) => {
                held.clone()
            }
            _ => {
                let issued = signer.issue(leaf, now, self.inputs.lifetime)?;
                issued.keystore().expose().to_owned()
            }
        };
        self.put(&name, keystore);
        Ok(())
    }

    /// The contents of the Secret for `name` if they pass `check`. Otherwise records the problem.
    fn supplied<T>(
        &mut self,
        name: &str,
        check: impl FnOnce(&Files) -> Result<T, String>,
    ) -> Option<T> {
        let supplied = self.inputs.supplied.get(name)?;
        let files = supplied.files.as_ref().map_err(String::clone);
        let problem = match files.and_then(check) {
            Ok(contents) => return Some(contents),
            Err(problem) => problem,
        };
        let has_last_good = self.held.contains_key(&file::given_ca(name));
        self.out.is_incomplete |= !has_last_good;
        let meanwhile = if has_last_good {
            "its last good contents stay in use"
        } else {
            "the built-in CA is used until then"
        };
        let sentence = format!("{} {problem}; {meanwhile}", supplied.subject);
        if !self.out.problems.contains(&sentence) {
            self.out.problems.push(sentence);
        }
        None
    }

    /// Without a good one the file is empty. The brokers then start, and only the console's single sign-on fails.
    fn client_secret(&mut self) {
        let (name, key) = (file::CLIENT_SECRET, OAuth::CLIENT_SECRET_KEY);
        let Some(Supplied { subject, files }) = self.inputs.supplied.get(name) else {
            return;
        };
        let given = files.as_ref().map_err(String::clone).and_then(|files| {
            let text = files.get(key).filter(|text| !text.trim().is_empty());
            text.cloned().ok_or_else(|| format!("has no key {key}"))
        });
        let text = given.unwrap_or_else(|problem| {
            let last_good = self.held.get(name).cloned().unwrap_or_default();
            let meanwhile = if last_good.is_empty() {
                "single sign-on fails until then"
            } else {
                "its last good contents stay in use"
            };
            self.out.is_incomplete |= last_good.is_empty();
            self.out
                .problems
                .push(format!("{subject} {problem}; {meanwhile}"));
            last_good
        });
        self.put(name, text);
    }

    fn authorities(&mut self, name: &str) -> Option<String> {
        self.inputs.supplied.get(name)?;
        let last_good = self.held.get(&file::given_ca(name)).cloned();
        let text = self.supplied(name, given::authorities).or(last_good)?;
        self.put(&file::given_ca(name), text.clone());
        Some(text)
    }

    /// Returns the CAs of a certificate that is not the built-in CA's.
    fn server(&mut self, server: &Server) -> Result<Option<String>, pki::Error> {
        let (name, now) = (&server.name, self.inputs.now);
        let (keystore_file, ca_file) = (file::keystore(name), file::given_ca(name));
        let last_good = self.held.get(&keystore_file).zip(self.held.get(&ca_file));
        let last_good = last_good.filter(|_| server.source != Source::BuiltIn);
        let last_good = last_good.map(|(keystore, ca)| given::Given {
            keystore: keystore.clone(),
            ca: ca.clone(),
        });
        let fresh = self.supplied(name, |files| given::server(files, now));
        let Some(given) = fresh.or(last_good) else {
            return self.issue(name, &server.leaf()).map(|()| None);
        };
        let certificate = Certificate::parse(&given.keystore).unwrap_or_default();
        let mut missing = server.advertised.clone();
        missing.retain(|host| !given::covers(&certificate, host));
        if !missing.is_empty() {
            let missing = first_of(&missing, ", ");
            let sentence = format!("the certificate {name} lacks the names {missing}");
            self.out.problems.push(sentence);
        }
        self.put(&keystore_file, given.keystore);
        self.put(&ca_file, given.ca.clone());
        Ok(Some(given.ca))
    }
}
