//! The request for a forced recovery.

use reqwest::Method;

use super::{Admin, Error};
use crate::admin::{RecoveryReport, RecoveryRequest};

impl Admin {
    /// A broker answers this without a quorum, and before it is ready.
    pub async fn recover(&self, request: &RecoveryRequest) -> Result<RecoveryReport, Error> {
        self.json(Method::POST, &["v1", "recovery"], &[], request)
            .await
    }
}
