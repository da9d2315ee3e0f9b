//! Numbers as LEB128 varints, signed ones zig-zag.

use super::Corrupt;

pub(super) fn put(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push((number as u8) | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

pub(super) fn put_signed(out: &mut Vec<u8>, number: i64) {
    put(out, ((number << 1) ^ (number >> 63)) as u64);
}

pub(super) fn byte(bytes: &mut &[u8]) -> Result<u8, Corrupt> {
    let (first, rest) = bytes.split_first().ok_or(Corrupt)?;
    *bytes = rest;
    Ok(*first)
}

pub(super) fn take(bytes: &mut &[u8]) -> Result<u64, Corrupt> {
    let mut number = 0_u64;
    for shift in (0..64).step_by(7) {
        let next = byte(bytes)?;
        number |= u64::from(next & 0x7f) << shift;
        if next < 0x80 {
            return Ok(number);
        }
    }
    Err(Corrupt)
}

pub(super) fn take_signed(bytes: &mut &[u8]) -> Result<i64, Corrupt> {
    let number = take(bytes)?;
    Ok((number >> 1) as i64 ^ -((number & 1) as i64))
}

pub(super) fn take_u32(bytes: &mut &[u8]) -> Result<u32, Corrupt> {
    u32::try_from(take(bytes)?).map_err(|_| Corrupt)
}
