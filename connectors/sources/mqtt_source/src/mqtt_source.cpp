// SPDX-License-Identifier: Apache-2.0
#include "mqtt_source.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace sluice::mqtt {
namespace {

constexpr std::string_view kStateHeading = "mqtt subscriptions\n";  // followed by one filter per line
// Only earlier releases write these lines. No valid filter starts like them.
constexpr std::string_view kGapLine = "#gap ";
constexpr std::string_view kOverflowLine = "#overflow ";

}  // namespace

void SourceSettings::bind(Binding<SourceSettings>& b) {
  b.required("topics", &SourceSettings::topics, {.min = 1, .max = 1000}, "Topic filters, with the wildcards `+` and `#`.");
  b.optional<std::string>("client_id", &SourceSettings::client_id, "",
                          "Names the session, and must be unique on the broker. Empty uses `sluice-` and the connector key.");
  b.optional("session_expiry", &SourceSettings::session_expiry, std::chrono::days(7), {std::chrono::seconds(1), std::chrono::days(3650)},
             "How long an MQTT 5 broker keeps the session while Sluice is disconnected.");
  b.optional("broker_queue_size", &SourceSettings::broker_queue_size, 1000, {0, 1'000'000'000},
             "How many messages the broker queues for a session. 0 means no limit, and turns the overflow warning off.");
  b.optional("format", &SourceSettings::format, MessageFormat::kRaw, "Format label for the payloads, which are not parsed.");
  b.optional("include_timestamp", &SourceSettings::include_timestamp, false, "Use the time of arrival as the origin timestamp.");
  bind_gaps(b);
  bind_client(b);
}

void SourceSettings::validate() const {
  validate_client();
  validate_gaps();
  for (const std::string& filter : topics) {
    if (filter.empty() || !is_mqtt_string(filter) || mosquitto_sub_topic_check(filter.c_str()) != MOSQ_ERR_SUCCESS) {
      throw ConfigError("/topics", "\"" + filter + "\" is not a valid topic filter",
                        "a wildcard must be a whole level, and # must be last");
    }
  }
}

MqttSource::MqttSource(Config settings, Context& context)
    : QueueSource(context, settings.connect.policy()), settings_(std::move(settings)) {
  if (settings_.client_id.empty()) settings_.client_id = "sluice-" + std::string(context.connector_key());
}

void MqttSource::open(std::optional<std::string_view> state) {
  if (state && state->starts_with(kStateHeading)) {
    std::istringstream lines{std::string(state->substr(kStateHeading.size()))};
    for (std::string filter; std::getline(lines, filter);) {
      if (filter.starts_with(kGapLine)) {
        gaps_.restore(std::string_view(filter).substr(kGapLine.size()));
      } else if (filter.starts_with(kOverflowLine)) {
        overflows_.restore(std::string_view(filter).substr(kOverflowLine.size()));
      } else if (std::ranges::count(settings_.topics, filter) == 0) {
        obsolete_filters_.push_back(filter);
      }
    }
    had_session_ = true;
    state.reset();
  }
  QueueSource::open(state);
}

void MqttSource::poll(const PollRequest& request, SourceWriter& writer) {
  draining_ = request.draining;
  QueueSource::poll(request, writer);
  if (client_ && client_->subscribed()) obsolete_filters_.clear();
  std::string state(kStateHeading);
  for (const std::string& filter : settings_.topics) state.append(filter).append("\n");
  for (const std::string& filter : obsolete_filters_) state.append(filter).append("\n");
  writer.set_state(state);
}

void MqttSource::connect() {
  client_.emplace(settings_, settings_.session_expiry, context());
  if (std::exchange(had_session_, true) && !client_->session_present()) {
    gaps_.add("the broker had no session for " + settings_.client_id + "; messages published while Sluice was disconnected are lost");
  }
  queue_.connected(client_->session_present());
  client_->subscribe(settings_.topics, obsolete_filters_);
}

void MqttSource::fetch(std::uint32_t count, Duration wait, std::vector<QueueMessage>& out) {
  // A drain fetches only once, and the broker does not repeat the QoS 0 messages that stay in the socket.
  constexpr std::uint32_t kDrainCountMax = 200'000;
  const std::size_t before = out.size();
  const std::uint64_t began_ns = context().monotonic_ns();
  client_->receive(draining_ ? kDrainCountMax : count, wait, settings_.format, out);
  if (settings_.include_timestamp) {
    for (QueueMessage& message : std::span(out).subspan(before)) message.timestamp_us = context().wall_us();
  }
  const std::chrono::nanoseconds waited(context().monotonic_ns() - began_ns);
  if (std::string risk = queue_.received(std::span(out).subspan(before), waited); !risk.empty()) overflows_.add(std::move(risk));
}

}  // namespace sluice::mqtt
