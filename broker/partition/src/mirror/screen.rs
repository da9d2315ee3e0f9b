//! Runs this cluster's checks of records on a batch that a link forwards. The topic's limits are left to the source.

use std::sync::Arc;

use bytes::Bytes;
use model::batch::validate::{self, Delivery, Rules, Timestamps};
use model::batch::{self, Header};

use crate::deflate::{Levels, deflate};
use crate::{AppendError, Inspect, Objection, Pool, inflate};

/// A larger or a compressed batch is checked beside the runtime.
const HERE_BYTES_MAX: usize = 64 << 10;

const WELL_FORMED: Rules = Rules {
    batch_bytes_max: usize::MAX,
    inflated_record_bytes_max: usize::MAX,
    keys_required: false,
    timestamps: Timestamps::LogAppend,
    allow_control: false,
    // Without this rule, the check of the records does not look for AMQP envelopes.
    delivery: Some(Delivery {
        now_ms: 0,
        ahead_max_ms: i64::MAX,
    }),
};

#[derive(Clone)]
pub struct Screen {
    pub inspector: Arc<dyn Inspect>,
    pub pool: Pool,
}

impl Screen {
    /// The batch to forward. `None` if it cannot be judged now.
    ///
    /// # Errors
    /// The batch is malformed, or the inspector objects to a record.
    pub async fn pass(self, bytes: Bytes) -> Result<Option<Bytes>, AppendError> {
        let Self { inspector, pool } = self;
        let is_plain = Header::parse(&bytes).is_ok_and(|header| header.compression() == 0);
        if is_plain && bytes.len() <= HERE_BYTES_MAX {
            return judge(bytes, &*inspector);
        }
        let judged = pool.run(move || judge(bytes, &*inspector)).await;
        judged.unwrap_or(Ok(None))
    }
}

fn judge(bytes: Bytes, inspector: &dyn Inspect) -> Result<Option<Bytes>, AppendError> {
    let offered = validate::envelope(&bytes, &WELL_FORMED)?;
    let (codec, mut payload) = (offered.header.compression(), offered.payload());
    if codec != 0 {
        payload = inflate::inflate(codec, &payload, inflate::bytes_max(payload.len()))?;
    }
    let walked = validate::records(&offered.header, &payload, &WELL_FORMED)?;
    match inspector.inspect(&payload) {
        Ok(()) => {}
        Err(Objection::Unsure) => return Ok(None),
        Err(Objection::Records(faults)) => return Err(AppendError::ChecksFailed(faults)),
    }
    let revised = match walked.has_amqp_envelope {
        true => inspector.revise_envelopes(&payload),
        false => None,
    };
    Ok(match revised {
        None => Some(bytes),
        Some(revised) if codec == 0 => Some(batch::set_payload(&offered, 0, &revised)),
        Some(revised) => deflate(codec, Levels::default(), &revised)
            .ok()
            .map(|deflated| batch::set_payload(&offered, codec, &deflated)),
    })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use model::Offset;
    use model::batch::Builder;

    use super::*;

    struct Fixed(Result<(), Objection>);

    impl Inspect for Fixed {
        fn reads_payloads(&self) -> bool {
            false
        }

        fn inspect(&self, _payload: &[u8]) -> Result<(), Objection> {
            self.0.clone()
        }

        fn revise_envelopes(&self, _payload: &[u8]) -> Option<Vec<u8>> {
            None
        }
    }

    #[test]
    fn a_batch_passes_unchanged_unless_the_inspector_objects() {
        let mut builder = Builder::new(Offset(0));
        builder.push(1, None, None);
        let bytes = builder.build().unwrap();
        let judged = |verdict| judge(bytes.clone(), &Fixed(verdict));
        assert_eq!(judged(Ok(())), Ok(Some(bytes.clone())));
        assert_eq!(judged(Err(Objection::Unsure)), Ok(None));
        assert_eq!(
            judged(Err(Objection::Records(Vec::new()))),
            Err(AppendError::ChecksFailed(Vec::new()))
        );
    }
}
