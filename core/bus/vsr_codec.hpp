// SPDX-License-Identifier: Apache-2.0
// Wire format of replication messages. See docs/internals/message-bus.md.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/bus/bus.hpp"
#include "core/vsr/message.hpp"

namespace sluice::bus {

inline constexpr std::uint8_t kVsrCodecVersion = 1;

// A decoded message. Safe to copy and to pass to another thread.
struct VsrEnvelope {
  GroupId group{};
  Incarnation incarnation{};
  vsr::Message message{};
  SharedBytes payload{};                                      // the verified entry of a Prepare or RepairEntry, or the bytes of a Chunk
  std::shared_ptr<const std::vector<vsr::Header>> headers{};  // backs the spans in `message`
};

// Returns the head of a frame. The entry or chunk, if the message has one, follows as the frame's shared body.
[[nodiscard]] ByteVector encode_vsr(GroupId group, Incarnation incarnation, const vsr::Message& message);

// Decodes a frame that arrived from `sender`, without copying its payload.
// Errors: bus.bad_message, bus.unsupported_version, and those of entry::EntryView::verify.
[[nodiscard]] Result<VsrEnvelope> decode_vsr(PeerIndex sender, ByteVector frame);

// Messages with a payload use the bulk lane.
[[nodiscard]] Lane lane_of(const vsr::Message& message);

}  // namespace sluice::bus
