// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/http_client.hpp>
#include <sluice/plugin.hpp>
#include <sluice/sink.hpp>

#include "fates.hpp"
#include "http_sink_config.hpp"
#include "status_policy.hpp"
#include "url_template.hpp"

namespace sluice::http_sink {

// Sends records to an HTTP endpoint: one request at a time in the order of the partition, or as many at once as the connector's `ordering`
// and max_in_flight allow. In order the first failure ends the attempt, except for records that the endpoint has refused for good while it
// took later ones of the same request. Each record carries its dedup key, so that the receiver can drop what it has seen. A request with
// many records that is refused for what is in it is halved until the record to blame is alone.
class HttpSink final : public Sink {
 public:
  using Config = HttpSinkConfig;
  static constexpr Descriptor kDescriptor{
      .id = "http_sink", .summary = "Sends records to an HTTP endpoint, one by one or in batches", .parallel = true};

  HttpSink(Config config, Context& context);

  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;

 private:
  // Throws if records have no chance: no way to the server, credentials refused, path unknown.
  void probe();
  [[nodiscard]] const HttpResult& send_probe();
  struct Chunk {
    std::uint32_t first;
    std::uint32_t count;
  };
  // One call to write.
  struct Write {
    const Batch& batch;
    Fates fates;
    std::uint64_t return_by_ns = 0;  // a paced write ends at this time, so that its progress is committed
    std::uint32_t next = 0;          // first record that was not sent yet
    std::vector<Chunk> halves = {};  // of refused requests, the next one last
    bool ended = false;              // no further record is sent
    bool token_renewed = false;
    bool awaits_turn = false;             // the pacer delays the next request
    std::optional<Outcome> failure = {};  // of the connector as a whole
  };
  // One request under way.
  struct Request {
    bool is_free = true;
    Chunk chunk{};
    std::string url;
    std::string body;
    bool has_renewed_token = false;
  };

  [[nodiscard]] std::uint32_t at_once() const;
  [[nodiscard]] bool key_is_under_way(const Batch& batch, std::uint32_t index) const;
  [[nodiscard]] bool may_be_resent(const Record& record, const HttpResult& answer) const;
  [[nodiscard]] std::optional<Outcome> classify(const Batch& batch, Chunk chunk, const HttpResult& answer);
  void send_more(Write& write);
  // Returns whether a request may start now. It waits only while no request is in flight.
  [[nodiscard]] bool take_turn(Write& write);
  // Starts a request with the leading records of `chunk` that fit, or fails the first. Returns the number of records handled.
  std::uint32_t send(Write& write, Chunk chunk);
  // Queues a request that got a 401 again, with a new OAuth2 token. Returns false if that cannot help.
  [[nodiscard]] bool retry_with_new_token(Write& write, const Request& request);
  void settle(Write& write, Chunk chunk, const HttpResult& answer);
  void settle_items(Write& write, Chunk chunk, const HttpResult& answer);
  void fail(Write& write, Chunk chunk, const Outcome& outcome);
  [[nodiscard]] bool resending_is_harmless() const { return config_.idempotent || config_.method == Method::kPut; }

  Config config_;
  Context& context_;
  HttpLogin login_{config_, context_};
  UrlTemplate url_{config_.url};
  HttpPacer pacer_{url_.fixed_part(), config_.max_requests_per_second, context_};
  HttpResult masked_;
  std::uint32_t resumed_half_ = 0;  // records of the next write's first request, if a wait interrupted the halving
  Ordering ordering_ = Ordering::kPartition;
  std::vector<Request> requests_;  // outlives the client, which reads the bodies
  std::unique_ptr<HttpClient> client_;
  const char* probe_code_ = nullptr;  // of the condition that the probe has set
  std::string shown_url_;
  ConflictRetries conflicts_{config_.conflict_retries};
  std::int64_t assigned_us_ = 0;  // wall clock
};

}  // namespace sluice::http_sink
