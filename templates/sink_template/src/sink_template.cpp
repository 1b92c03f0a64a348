// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <span>
#include <string>

#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/http/api.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/plugin.hpp>

namespace sink_template_connector {

struct Settings : sluice::HttpApiSettings {
  std::uint32_t max_records = 0;

  static void bind(sluice::Binding<Settings>& b) {
    bind_api(b);  // url, logins, TLS, timeouts and the retry policy `connect`
    b.optional("max_records", &Settings::max_records, 100, {1, 10'000}, "Maximum records per request.");
  }
};

// Each call makes one attempt. The daemon retries, and makes a new object to reconnect.
class SinkTemplate final : public sluice::ChunkedSink {
 public:
  using Config = Settings;
  static constexpr sluice::Descriptor kDescriptor{.id = "sink_template", .summary = "Posts records to a JSON API"};

  SinkTemplate(const Settings& settings, sluice::Context& context)
      : ChunkedSink(context, {.max_records = settings.max_records}), api_(settings, context) {}

  // TODO(connector-author): make one cheap request that needs the credentials.
  void open() override {
    const sluice::RetryPolicy policy = api_.settings().connect.policy();
    sluice::check_connectivity(context(), policy, [this] { api_.post("/events", "[]"); });
  }

  // TODO(connector-author): store all the records or none, and return when they are durable.
  // Throw sluice::RecordError for a bad record, and sluice::ConnectorError for an outage. `post` chooses by the HTTP status.
  void push(const sluice::Batch& batch, std::span<const sluice::Record> records) override {
    std::string events;
    sluice::JsonWriter json(events);
    json.begin_array();
    for (const sluice::Record& record : records) {
      // The id is the same in every attempt, so the API can ignore a repeat.
      json.begin_object().key("id").string(sluice::dedup_uuid(batch, record)).key("data").payload(record).end_object();
    }
    json.end_array();
    api_.post("/events", events);
  }

 private:
  sluice::HttpApi api_;
};

}  // namespace sink_template_connector

SLUICE_PLUGIN("sink_template", SLUICE_PROJECT_VERSION, sink_template_connector::SinkTemplate);
