//! Cuts the bytes of a fetch into whole, checked batches. The bytes are untrusted.

use broker_partition::Pool;
use broker_partition::mirror::convert;
use bytes::{Buf, Bytes};
use model::Offset;
use model::batch::{Batch, MAGIC, PREFIX_BYTES};

use super::peer::Product;

/// A batch must fit into one frame between brokers.
const BATCH_BYTES_MAX: usize = 112 << 20;
/// The rest of a fetch is dropped, and fetched again, once its converted batches have this many bytes.
const CONVERTED_BYTES_MAX: usize = 16 << 20;
/// No log gets this far, and sums of smaller offsets cannot overflow.
const OFFSET_MAX: Offset = Offset(1 << 62);
const MAGIC_AT: usize = 16;
const CODEC_MAX: u8 = 4;

#[derive(Debug, Default)]
pub(super) struct Entries {
    /// In the order of their offsets.
    pub(super) batches: Vec<Batch>,
    /// The size of the batch of which only a part follows.
    pub(super) partial_bytes: Option<usize>,
    /// The reason why the next batch cannot be taken.
    pub(super) fault: Option<String>,
    pub(super) has_converted: bool,
}

impl Entries {
    /// Old formats are converted on `pool`. `None` when the broker stops.
    pub(super) async fn read(records: Bytes, product: Product, pool: &Pool) -> Option<Self> {
        let mut rest = records.clone();
        let mut whole = std::iter::from_fn(|| cut(&mut rest).ok());
        match whole.any(|entry| is_old(&entry)) {
            true => pool.run(move || Self::parse(records, product)).await,
            false => Some(Self::parse(records, product)),
        }
    }

    pub(super) fn parse(mut records: Bytes, product: Product) -> Self {
        let mut entries = Self::default();
        let mut converted_bytes = 0;
        while converted_bytes < CONVERTED_BYTES_MAX && entries.fault.is_none() {
            let stated = records
                .first_chunk()
                .map_or(0, |bytes| i64::from_be_bytes(*bytes));
            let added = match cut(&mut records) {
                Ok(entry) if is_old(&entry) => convert(entry).and_then(|batches| {
                    entries.has_converted = true;
                    converted_bytes += batches.iter().map(|of| of.bytes.len()).sum::<usize>();
                    batches
                        .into_iter()
                        .try_for_each(|batch| entries.push(batch))
                }),
                Ok(entry) => checked(&entry, product).and_then(|batch| entries.push(batch)),
                Err(Rest::Impossible(length)) => Err(format!(
                    "it says that it has {length} bytes, and a mirror takes {BATCH_BYTES_MAX} at most"
                )),
                Err(Rest::Partial(size)) => {
                    entries.partial_bytes = size;
                    break;
                }
            };
            let fault =
                |why| format!("the source's batch at offset {stated} cannot be copied: {why}");
            entries.fault = added.err().map(fault);
        }
        entries
    }

    fn push(&mut self, batch: Batch) -> Result<(), String> {
        let end = self
            .batches
            .last()
            .map_or(Offset(0), |last| last.header.next_offset());
        let header = &batch.header;
        if !(end..OFFSET_MAX).contains(&header.base_offset) || header.last_offset_delta < 0 {
            return Err("its offsets are out of order".to_owned());
        }
        self.batches.push(batch);
        Ok(())
    }
}

enum Rest {
    /// With its size, if that much of it is there.
    Partial(Option<usize>),
    Impossible(i32),
}

/// Takes the first batch, or the first message of an old format. Both begin with an offset and a length.
fn cut(records: &mut Bytes) -> Result<Bytes, Rest> {
    let mut length = records.get(8..PREFIX_BYTES).ok_or(Rest::Partial(None))?;
    let length = length.get_i32();
    let size = usize::try_from(length)
        .map(|length| length + PREFIX_BYTES)
        .ok();
    match size.filter(|size| (MAGIC_AT + 1..=BATCH_BYTES_MAX).contains(size)) {
        None => Err(Rest::Impossible(length)),
        Some(size) if size > records.len() => Err(Rest::Partial(Some(size))),
        Some(size) => Ok(records.split_to(size)),
    }
}

fn is_old(entry: &[u8]) -> bool {
    entry
        .get(MAGIC_AT)
        .is_some_and(|magic| *magic < MAGIC.cast_unsigned())
}

fn checked(entry: &Bytes, product: Product) -> Result<Batch, String> {
    let batch = Batch::parse(entry).map_err(|why| why.to_string())?;
    batch.verify_crc().map_err(|why| why.to_string())?;
    let header = &batch.header;
    if header.compression() > CODEC_MAX {
        return Err(format!(
            "its compression codec {} is unknown",
            header.compression()
        ));
    }
    if !(0..=i64::from(header.last_offset_delta) + 1).contains(&i64::from(header.record_count)) {
        return Err("its count of records does not fit its offsets".to_owned());
    }
    if header.claims_delivery() {
        if product == Product::Kafka {
            return Err("it has the attribute bit 0x4000 or 0x2000, with which Millrace marks delayed records".to_owned());
        }
        // Every replica reads these records to know which of them wait.
        let damage = batch.records().find_map(Result::err);
        damage.map_or(Ok(()), |why| Err(why.to_string()))?;
    }
    Ok(batch)
}

#[cfg(test)]
mod tests {
    use model::batch::hold;

    use super::super::testing::batch;
    use super::*;

    fn parsed(parts: &[&[u8]], product: Product) -> Entries {
        Entries::parse(parts.concat().into(), product)
    }

    #[test]
    fn only_whole_batches_are_taken() {
        let (first, second) = (batch(0, &["a"]), batch(7, &["b", "c"]));
        for cut in 0..second.bytes.len() {
            let entries = parsed(&[&first.bytes, &second.bytes[..cut]], Product::Kafka);
            assert_eq!(
                (entries.batches, entries.fault),
                (vec![first.clone()], None)
            );
            let size = (cut >= PREFIX_BYTES).then_some(second.bytes.len());
            assert_eq!(entries.partial_bytes, size);
        }
    }

    #[test]
    fn no_changed_byte_under_the_crc_passes_and_the_batches_before_it_stay() {
        let (first, second) = (batch(0, &["a"]), batch(1, &["b"]));
        for at in MAGIC_AT..second.bytes.len() {
            let mut damaged = second.bytes.to_vec();
            damaged[at] ^= 0x02;
            let entries = parsed(&[&first.bytes, &damaged], Product::Kafka);
            assert_eq!(entries.batches, std::slice::from_ref(&first), "byte {at}");
            assert!(entries.fault.unwrap().contains("offset 1"), "byte {at}");
        }
    }

    #[test]
    fn offsets_that_go_back_and_impossible_lengths_are_faults() {
        let first = batch(5, &["a", "b"]);
        let overlapping = batch(6, &["c"]).bytes;
        for next in [&overlapping[..], &[0; 12], &[0xff; 12], &[0x7f; 12]] {
            assert!(
                parsed(&[&first.bytes, next], Product::Kafka)
                    .fault
                    .is_some()
            );
        }
    }

    #[test]
    fn only_a_millrace_may_send_delayed_batches() {
        let held = hold(batch(0, &["a"]).bytes);
        assert!(parsed(&[&held], Product::Kafka).fault.is_some());
        assert_eq!(parsed(&[&held], Product::Millrace).batches.len(), 1);
    }
}
