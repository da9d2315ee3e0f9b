//! Claims: a chain of small objects that only one cluster can continue.
//!
//! A cluster logs each claim in its metadata before it writes it. So a claim with a higher number or another token is
//! from a copy of the cluster.

use bytes::Bytes;
use model::archive::Claim;
use object_store::path::Path;

use crate::{Error, Timeline};

/// No cluster can continue the chain after this number.
const DISPUTE: u64 = u64::MAX;
/// Older claims beyond this number are deleted with a later claim.
const DELETIONS_MAX: usize = 1_000;
/// Two random tokens differ in so few of their 122 bits with a chance below 1e-16.
const FLIPPED_BITS_MAX: u32 = 16;

impl Timeline {
    /// Writes the claim if the store lacks it. False if another cluster has continued the chain.
    pub async fn claim(&self, claim: Claim) -> Result<bool, Error> {
        let (mut newest, mut old) = (0, Vec::new());
        let each = |name: &str, _| {
            let number = name.parse().unwrap_or(0);
            newest = newest.max(number);
            if (1..claim.number.saturating_sub(1)).contains(&number) && old.len() < DELETIONS_MAX {
                old.push(self.claim_path(number));
            }
        };
        let (bucket, folder) = (&self.store.bucket, format!("{}/claims", self.id));
        bucket.list(&Path::from(folder), None, each).await?;
        if newest > claim.number {
            return Ok(false);
        }
        let path = self.claim_path(claim.number);
        let token = Bytes::copy_from_slice(claim.token.as_bytes());
        let is_own = bucket.create(&path, token.clone()).await?
            || is_same_token(&bucket.get(&path, 0..token.len() as u64).await?, &token);
        if is_own && !old.is_empty() {
            bucket.delete(old).await?;
        }
        Ok(is_own)
    }

    /// Ends the chain, so that the next claim of every cluster fails.
    pub async fn dispute(&self) -> Result<(), Error> {
        let (path, text) = (self.claim_path(DISPUTE), "two clusters use this timeline");
        self.store.bucket.put(&path, text.into()).await
    }

    fn claim_path(&self, number: u64) -> Path {
        Path::from(format!("{}/claims/{number:020}", self.id))
    }
}

/// A claim has no checksum, so only the distance tells a damaged token from that of another cluster.
fn is_same_token(stored: &[u8], own: &[u8]) -> bool {
    let flipped = stored.iter().zip(own).map(|(a, b)| (a ^ b).count_ones());
    stored.len() == own.len() && flipped.sum::<u32>() <= FLIPPED_BITS_MAX
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::Store;

    fn claim(number: u64, token: u128) -> Claim {
        Claim {
            timeline: Uuid::nil(),
            number,
            token: Uuid::from_u128(token),
        }
    }

    #[tokio::test]
    async fn one_cluster_continues_the_chain_and_none_after_a_dispute() {
        let timeline = Store::in_memory().timeline(Uuid::nil());
        for number in [1, 1, 2, 3, 4] {
            assert_eq!(timeline.claim(claim(number, 7)).await, Ok(true));
        }
        // The first is deleted by now, so only the listing can tell.
        for stale in [claim(1, 7), claim(3, 7), claim(4, !7)] {
            assert_eq!(timeline.claim(stale).await, Ok(false), "{stale:?}");
        }
        let first = timeline.claim_path(1);
        assert_eq!(timeline.store.bucket.find(&first, 0..1).await, Ok(None));
        timeline.dispute().await.unwrap();
        assert_eq!(timeline.claim(claim(5, 7)).await, Ok(false));
    }
}
