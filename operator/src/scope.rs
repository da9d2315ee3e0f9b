//! The namespaces that the operator watches: a list, or all.

use std::collections::BTreeSet;
use std::fmt;

use k8s_openapi::NamespaceResourceScope;
use kube::{Api, Client, Resource};

#[derive(Clone)]
pub(crate) struct Scope {
    client: Client,
    /// Empty is all namespaces.
    namespaces: BTreeSet<String>,
}

impl Scope {
    pub(crate) fn new(client: Client, namespaces: &[String]) -> Self {
        let namespaces = namespaces.iter().cloned().collect();
        Self { client, namespaces }
    }

    pub(crate) fn contains(&self, namespace: &str) -> bool {
        self.namespaces.is_empty() || self.namespaces.contains(namespace)
    }

    /// One for each listed namespace, because the operator has no rights elsewhere.
    pub(crate) fn apis<K>(&self) -> Vec<Api<K>>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        if self.namespaces.is_empty() {
            return vec![Api::all(self.client.clone())];
        }
        let api = |namespace: &String| Api::namespaced(self.client.clone(), namespace);
        self.namespaces.iter().map(api).collect()
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.namespaces.is_empty() {
            return f.write_str("all");
        }
        let names: Vec<&str> = self.namespaces.iter().map(String::as_str).collect();
        f.write_str(&names.join(", "))
    }
}
