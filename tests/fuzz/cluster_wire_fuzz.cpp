// SPDX-License-Identifier: Apache-2.0
#include "core/base/checksum.hpp"
#include "core/node/cluster/member_file.hpp"
#include "core/node/cluster/wire.hpp"

namespace {

// A decoded value must survive another round trip.
template <typename Decode, typename Encode>
void check_round_trip(const sluice::ByteVector& bytes, Decode decode, Encode encode) {
  const auto first = decode(bytes);
  if (!first) return;
  const auto second = decode(encode(*first));
  SLUICE_ASSERT(second && encode(*second) == encode(*first));
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace sluice::node;
  const auto input = std::as_bytes(std::span(data, size));
  sluice::ByteVector bytes(input.begin(), input.end());
  const auto frame = [](const auto& value) { return encode_frame(value); };
  check_round_trip(bytes, decode_heartbeat, frame);
  check_round_trip(bytes, decode_mark, frame);
  check_round_trip(bytes, decode_request, frame);
  check_round_trip(bytes, decode_reply, frame);
  sluice::ByteWriter(bytes).put(sluice::xxh3_64(input));
  check_round_trip(bytes, decode_member, encode_member);
  return 0;
}
