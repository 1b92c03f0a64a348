// SPDX-License-Identifier: Apache-2.0
#include "forward_source.hpp"

#include <array>

#include "forward_session.hpp"
#include "msgpack.hpp"

namespace sluice::forward_source {
namespace {

constexpr std::size_t kMetadataBytesMax = std::size_t{1} << 20;  // each part of an oversized entry repeats it

listeners::Profile profile_of(const Settings& settings) {
  const auto new_session = [limit = settings.max_message_bytes.bytes, key = settings.shared_key] {
    return std::make_unique<ForwardSession>(limit, key.empty() ? std::nullopt : std::optional(Handshake{key, random_nonce()}));
  };
  return {.new_session = new_session,
          .received_help = "Forward requests read from the network.",
          .silence_hint = settings.shared_key.empty() ? "A sender with a shared key waits until you set the same `shared_key` here." : ""};
}

// Removes the first value, or everything if its end cannot be found.
std::string_view take_raw_entry(std::string_view& entries) {
  const std::string_view all = entries;
  try {
    return take_value(entries);
  } catch (const ValueError&) {
    entries = {};
    return all;
  }
}

}  // namespace

void Settings::bind(Binding<Settings>& b) {
  bind_address(b);
  b.optional<std::uint16_t>("port", &Settings::port, 24'224, {1, 65'535}, "Port to listen on.");
  b.optional("shared_key", &Settings::shared_key, Secret(), {.min = 1, .max = 4096},
             "Accept only senders that prove this key in the handshake. It does not encrypt.");
  b.optional("max_message_bytes", &Settings::max_message_bytes, 64 * kMiB, {1 * kKiB, 1 * kGiB},
             "Maximum size of a request, also after decompression. A larger one closes its connection, with a warning.");
  bind_limits(b, /*has_udp=*/false);
  bind_connections(b);
}

ForwardSource::ForwardSource(const Config& settings, Context& context) : Listener(settings, profile_of(settings), context) {}

// After a nack, a frame can continue in the middle of a group.
void ForwardSource::restore_group(std::string_view entries, std::string_view rest) {
  std::string_view earlier = entries.substr(0, entries.size() - rest.size());
  if (!earlier.empty() && (rest.data() == last_taken_.data() || rest.data() == last_taken_.data() + last_taken_.size())) return;
  entry_.group.clear();
  while (!earlier.empty()) {
    std::string_view one = take_raw_entry(earlier);
    try {
      entry_.take(one);
    } catch (const ValueError&) {
      continue;  // it is a dead letter already
    }
  }
}

AppendResult ForwardSource::emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) {
  const Header tag("forward.tag", frame.label);
  const auto reject = [&](std::string_view bytes, std::string_view reason) {
    return writer.reject({.key = frame.sender, .payload = bytes, .headers = {&tag, 1}}, reason);
  };
  if (frame.flags == kOtherSignal) return reject(std::exchange(rest, {}), "the request has metrics or traces; send only logs over Forward");
  restore_group(frame.bytes, rest);
  const std::string_view start = rest;
  try {
    entry_.take(rest);
    if (entry_.metadata.size() > kMetadataBytesMax) throw ValueError("the entry's metadata is larger than 1 MiB");
  } catch (const ValueError& error) {
    rest = start;
    last_taken_ = take_raw_entry(rest);
    return reject(last_taken_, error.what());
  }
  last_taken_ = start.substr(0, start.size() - rest.size());
  if (entry_.is_marker) return AppendResult::kOk;
  const std::array headers{tag, Header("forward.metadata", entry_.metadata)};
  // As a log's JSON line, the event keeps its tag beside a field of the same name.
  return writer.append({.key = frame.sender,
                        .payload = entry_.record,
                        .headers = {headers.data(), entry_.metadata.empty() ? 1U : 2U},
                        .origin_timestamp_us = entry_.time_us,
                        .format = Format::kText});
}

}  // namespace sluice::forward_source
