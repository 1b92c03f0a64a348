// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/transfer_checkpoint.hpp"

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "core/log/errc.hpp"

namespace sluice::node {
namespace {

constexpr std::uint64_t kTransferMagic = 0x4658454349554C53;  // "SLUICEXF"
constexpr std::uint32_t kTransferVersion = 1;
constexpr std::size_t kHeadBytes = 32;
constexpr std::size_t kDigestBytes = 16;

// Requires at least so many bytes.
U128 digest_of(Bytes bytes) {
  const std::byte* const digest = bytes.data() + bytes.size() - kDigestBytes;
  return {load_le<std::uint64_t>(digest), load_le<std::uint64_t>(digest + 8)};
}

}  // namespace

ByteVector encode_transfer(const TransferCheckpoint& checkpoint) {
  const ByteVector state = log::encode_checkpoint(checkpoint.state);
  ByteVector out;
  out.reserve(kHeadBytes + state.size() + kDigestBytes);
  ByteWriter writer(out);
  writer.put(kTransferMagic);
  writer.put(kTransferVersion);
  writer.put(checkpoint.last.view.value());
  writer.put(checkpoint.last.parent);
  writer.put_bytes(state);
  writer.put(xxh3_128(out));
  return out;
}

Result<TransferCheckpoint> decode_transfer(Bytes bytes) {
  if (bytes.size() < kHeadBytes + kDigestBytes)
    return fail(log::Errc::kDamagedCheckpoint, fmt::format("the transfer checkpoint is truncated: it has only {} bytes", bytes.size()));
  const Bytes covered = bytes.first(bytes.size() - kDigestBytes);
  if (xxh3_128(covered) != digest_of(bytes))
    return fail(log::Errc::kDamagedCheckpoint, "the transfer checkpoint is corrupt: checksum mismatch");
  ByteReader reader(covered);
  if (reader.get<std::uint64_t>() != kTransferMagic) return fail(log::Errc::kDamagedCheckpoint, "the file is not a transfer checkpoint");
  if (const auto version = reader.get<std::uint32_t>(); version != kTransferVersion)
    return fail(log::Errc::kNewerFormat,
                fmt::format("the transfer checkpoint has format version {}; this release supports {}", *version, kTransferVersion));
  const View view(*reader.get<std::uint32_t>());
  const U128 parent = *reader.get_u128();
  SLUICE_TRY(log::Checkpoint state, log::decode_checkpoint(covered.subspan(kHeadBytes)));
  const vsr::Header last{.op = state.op, .view = view, .id = state.id, .parent = parent};
  return TransferCheckpoint{last, std::move(state)};
}

vsr::Checkpoint name_of(const TransferCheckpoint& checkpoint, Bytes bytes) {
  return {.last = checkpoint.last,
          .chunks = static_cast<std::uint32_t>((bytes.size() + kChunkBytes - 1) / kChunkBytes),
          .digest = digest_of(bytes)};
}

}  // namespace sluice::node
