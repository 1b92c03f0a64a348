// SPDX-License-Identifier: Apache-2.0
#include "beats_source.hpp"

#include <sluice/time/rfc3339.hpp>

#include "lumberjack.hpp"

namespace sluice::beats_source {

void Settings::bind(Binding<Settings>& b) {
  bind_address(b);
  b.optional<std::uint16_t>("port", &Settings::port, 5044, {1, 65'535}, "Port to listen on.");
  b.optional("max_message_bytes", &Settings::max_message_bytes, 64 * kMiB, {1 * kKiB, 1 * kGiB},
             "Maximum size of a sender's batch, also after decompression. A larger one closes its connection, with a warning.");
  bind_limits(b, /*has_udp=*/false);
  bind_connections(b);
}

BeatsSource::BeatsSource(const Config& settings, Context& context)
    : Listener(settings,
               {.new_session = [limit = settings.max_message_bytes.bytes] { return std::make_unique<LumberjackSession>(limit); },
                .received_help = "Batches of events read from the network.",
                .keepalive = acknowledgement_of(0)},
               context) {}

AppendResult BeatsSource::emit(const listeners::Frame& frame, std::string_view& rest, listeners::EventWriter& writer) {
  SourceRecord record{.key = frame.sender, .payload = take_event(rest)};
  JsonValue event;
  try {
    event = document_.parse(*record.payload);
  } catch (const RecordError& error) {
    return writer.reject(record, error.what());
  }
  if (event.kind() != JsonKind::kObject) return writer.reject(record, "the event is not a JSON object");
  record.origin_timestamp_us = rfc3339_to_us(event["@timestamp"].text()).value_or(0);
  record.format = Format::kText;  // a log's JSON line, whose event keeps the origin beside a field of the same name
  return writer.append(record);
}

}  // namespace sluice::beats_source
