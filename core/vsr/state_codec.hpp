// SPDX-License-Identifier: Apache-2.0
// The durable replication state of a group, as bytes: docs/internals/data-directory.md, "The state log".
#pragma once

#include <cstddef>
#include <optional>

#include "core/base/bytes.hpp"
#include "core/base/ids.hpp"
#include "core/vsr/effects.hpp"

namespace sluice::vsr {

[[nodiscard]] ByteVector encode_state(GroupId group, Incarnation incarnation, const StateRecord& record);

struct DecodedState {
  GroupId group;
  Incarnation incarnation;
  GroupState state;
  std::size_t bytes = 0;  // of the record
};
// The record at the start of untrusted bytes, whatever follows it. None if it does not verify.
[[nodiscard]] std::optional<DecodedState> decode_state(Bytes bytes);

}  // namespace sluice::vsr
