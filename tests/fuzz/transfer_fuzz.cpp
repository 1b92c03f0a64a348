// SPDX-License-Identifier: Apache-2.0
// Checkpoints that other replicas send. What decodes encodes to the same bytes.
#include <cstddef>
#include <cstdint>

#include "core/base/assert.hpp"
#include "core/base/checksum.hpp"
#include "core/node/replication/transfer_checkpoint.hpp"

using sluice::Bytes;
using sluice::ByteVector;

namespace {

constexpr std::size_t kHeadBytes = 32;
constexpr std::size_t kChecksumBytes = 16;

void store_checksum(ByteVector& bytes, std::size_t from, std::size_t at) {
  const sluice::U128 sum = sluice::xxh3_128(Bytes(bytes).subspan(from, at - from));
  sluice::store_le(bytes.data() + at, sum.low);
  sluice::store_le(bytes.data() + at + 8, sum.high);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto* const begin = reinterpret_cast<const std::byte*>(data);
  ByteVector bytes(begin, begin + size);
  // With the right checksums, so that the fields behind them are reached.
  if (size >= kHeadBytes + 2 * kChecksumBytes) {
    store_checksum(bytes, kHeadBytes, size - 2 * kChecksumBytes);
    store_checksum(bytes, 0, size - kChecksumBytes);
  }
  if (const auto decoded = sluice::node::decode_transfer(bytes)) SLUICE_ASSERT(sluice::node::encode_transfer(*decoded) == bytes);
  return 0;
}
