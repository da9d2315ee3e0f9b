//! Schemas, contracts and ledgers.

use reqwest::Method;

use super::{Admin, Error, REPLAY_TIMEOUT, decode};
use crate::admin::{
    Contract, ContractSpec, Ledger, LedgerReplay, LedgerReplayed, LedgerResolve, Put, Receipt,
    SchemaSpec, SchemaSubject,
};

impl Admin {
    /// How the subject stands to `spec`. Changes nothing.
    pub async fn compare_schema(
        &self,
        subject: &str,
        spec: &SchemaSpec,
    ) -> Result<SchemaSubject, Error> {
        self.json(Method::POST, &["v1", "schemas", subject], &[], spec)
            .await
    }

    pub async fn put_schema(
        &self,
        subject: &str,
        spec: &SchemaSpec,
    ) -> Result<Put<SchemaSubject>, Error> {
        self.json(Method::PUT, &["v1", "schemas", subject], &[], spec)
            .await
    }

    pub async fn delete_schema(&self, subject: &str) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "schemas", subject], &[], &())
            .await
    }

    pub async fn contracts(&self) -> Result<Vec<Contract>, Error> {
        self.get(&["v1", "contracts"]).await
    }

    pub async fn contract(&self, name: &str) -> Result<Contract, Error> {
        self.get(&["v1", "contracts", name]).await
    }

    pub async fn put_contract(
        &self,
        name: &str,
        spec: &ContractSpec,
    ) -> Result<Put<Contract>, Error> {
        self.json(Method::PUT, &["v1", "contracts", name], &[], spec)
            .await
    }

    pub async fn delete_contract(&self, name: &str) -> Result<(), Error> {
        self.empty(Method::DELETE, &["v1", "contracts", name], &[], &())
            .await
    }

    pub async fn ledgers(&self) -> Result<Vec<Ledger>, Error> {
        self.get(&["v1", "ledgers"]).await
    }

    pub async fn ledger(&self, consumer: &str) -> Result<Ledger, Error> {
        self.get(&["v1", "ledgers", consumer]).await
    }

    pub async fn receipt(&self, consumer: &str, source: &str, id: &str) -> Result<Receipt, Error> {
        let query = [("source", source.to_owned()), ("id", id.to_owned())];
        self.json(
            Method::GET,
            &["v1", "ledgers", consumer, "receipt"],
            &query,
            &(),
        )
        .await
    }

    pub async fn resolve_effect(
        &self,
        consumer: &str,
        resolve: &LedgerResolve,
    ) -> Result<(), Error> {
        self.empty(
            Method::POST,
            &["v1", "ledgers", consumer, "resolve"],
            &[],
            resolve,
        )
        .await
    }

    pub async fn replay_ledger(
        &self,
        consumer: &str,
        replay: &LedgerReplay,
    ) -> Result<LedgerReplayed, Error> {
        let path = ["v1", "ledgers", consumer, "replay"];
        let (url, response) = self
            .send(Method::POST, &path, &[], replay, REPLAY_TIMEOUT)
            .await?;
        decode(&url, response).await
    }
}
