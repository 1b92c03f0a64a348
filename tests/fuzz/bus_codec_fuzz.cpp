// SPDX-License-Identifier: Apache-2.0
// A decoded replication message encodes back to the same bytes and does not abort a new replica.
#include "core/bus/vsr_codec.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::bus {

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const Bytes input = std::as_bytes(std::span(data, size));
  const auto decoded = decode_vsr(size > 2 ? data[2] : PeerIndex{0}, {input.begin(), input.end()});
  const auto quorums = vsr::Quorums::of(3);
  if (!decoded || !quorums) return 0;
  ByteVector again = encode_vsr(decoded->group, decoded->incarnation, decoded->message);
  ByteWriter(again).put_bytes(decoded->payload.bytes);
  SLUICE_ASSERT(as_text(again) == as_text(input));

  for (std::uint8_t self = 0; self < quorums->count(); ++self) {
    vsr::Replica replica({.self = vsr::ReplicaIndex(self), .quorums = *quorums, .root_id = {}}, View(0));
    vsr::Effects effects;
    replica.start({}, effects);
    for (const int second : {1, 2}) {
      replica.step(std::chrono::seconds(second), decoded->message, effects);
      replica.step(std::chrono::seconds(second), vsr::Tick{}, effects);
    }
  }
  return 0;
}

}  // namespace sluice::bus
