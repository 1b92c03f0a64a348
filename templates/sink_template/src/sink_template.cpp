// SPDX-License-Identifier: Apache-2.0
#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/delivery/documents.hpp>
#include <sluice/http/api.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/plugin.hpp>

namespace sink_template_connector {

// Each call makes one attempt. The daemon retries, and makes a new object to reconnect.
class SinkTemplate final : public sluice::ChunkedSink {
 public:
  using Config = sluice::HttpApiSettings;  // url, logins, TLS, timeouts and connect; derive from it to add more
  static constexpr sluice::Descriptor kDescriptor{.id = "sink_template", .summary = "Posts records to a JSON API"};

  SinkTemplate(const Config& config, sluice::Context& context) : ChunkedSink(context, {.max_records = 100}), api_(config, context) {}

  // The SDK runs `connect` as the connectivity check, and retries it with this policy.
  static sluice::RetryPolicy connect_policy(const Config& config) { return config.connect.policy(); }

  // TODO(connector-author): make one cheap request that needs the credentials.
  void connect() { api_.post("/events", "[]"); }

  // TODO(connector-author): store all the records or none, and return when they are durable.
  // Throw sluice::RecordError for a bad record, and sluice::ConnectorError for an outage. `post` chooses by the HTTP status.
  void push(const sluice::Batch& batch, std::span<const sluice::Record> records) override {
    std::string events;
    sluice::JsonWriter json(events);
    json.begin_array();
    for (const sluice::Record& record : records) {
      // The id is the same in every attempt, so the API can ignore a repeat. To replace rows, use sluice::key_id(record).
      json.begin_object().key("id").string(sluice::dedup_uuid(batch, record));
      json.key("time_us").number(record.event_time_us()).key("data").payload(record).end_object();  // a backlog keeps its own time
    }
    json.end_array();
    api_.post("/events", events);
  }

 private:
  sluice::HttpApi api_;
};

}  // namespace sink_template_connector

SLUICE_PLUGIN("sink_template", SLUICE_PROJECT_VERSION, sink_template_connector::SinkTemplate);
