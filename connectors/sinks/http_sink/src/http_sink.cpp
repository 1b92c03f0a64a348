// SPDX-License-Identifier: Apache-2.0
#include "http_sink.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>

#include <sluice/http/service.hpp>

#include "item_report.hpp"
#include "request_body.hpp"

namespace sluice::http_sink {
namespace {

constexpr std::size_t kExcerptBytes = 300;
constexpr Duration kProbeResponseTime = std::chrono::seconds(5);
constexpr Duration kPacedWriteTime = std::chrono::seconds(2);
// Of an answer that is only shown, and of one whose items are read.
constexpr Size kMaxAnswer = 64 * kKiB;
constexpr Size kMaxItemsAnswer = 64 * kMiB;

template <typename Enum>
std::string_view name_of(Enum value) {
  static constexpr auto kNames = enum_names(Enum{});
  return std::find_if(kNames.begin(), kNames.end(), [value](const auto& entry) { return entry.value == value; })->name;
}

bool is_for_good(const Outcome& outcome) {
  return outcome.outcome_class == OutcomeClass::kPermanent && outcome.scope == OutcomeScope::kRecord;
}

}  // namespace

HttpSink::HttpSink(Config config, Context& context) : config_(std::move(config)), context_(context), shown_url_(redact_url(config_.url)) {}

void HttpSink::open() {
  HttpOptions options = config_.http_options();
  options.max_body = config_.reads_responses() ? kMaxItemsAnswer : kMaxAnswer;
  client_ = std::make_unique<HttpClient>(std::move(options), context_.stop());
  requests_.resize(config_.max_in_flight);
  if (config_.probe != Probe::kNone) probe();
}

const HttpResult& HttpSink::send_probe() {
  pacer_.acquire();
  std::vector<HttpHeader> headers = merge_http_headers(config_.headers, {});
  if (const Secret& login = login_.authorization(); !login.empty()) headers.push_back({"Authorization", login.reveal()});
  const std::chrono::nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
  const std::uint64_t limit_ns = time_after_ns(static_cast<std::uint64_t>(now.count()), config_.connect_timeout + kProbeResponseTime);
  const HttpResult& result = client_->perform({.method = name_of(config_.probe),
                                               .url = url_.fixed_part(),
                                               .headers = headers,
                                               .deadline_ns = std::min(context_.deadline_ns(), limit_ns),
                                               .needs_response_body = false});
  const HttpResult& answer = login_.mask(result, masked_);
  pacer_.record(answer);
  return answer;
}

// Fails only if no request can be sent. An endpoint may treat the probe in any way, and still accept records.
void HttpSink::probe() {
  const HttpResult& first = send_probe();
  const HttpResult& answer = first.status == 401 && login_.replace_token() ? send_probe() : first;
  const std::optional<Outcome> outcome = http_outcome(answer, true);
  if (!outcome) return;
  if (outcome->outcome_class == OutcomeClass::kCancelled) throw CancelledError();
  const std::string text = fmt::format("{} {}: {}", name_of(config_.probe), shown_url_, outcome->text);
  if (answer.end == HttpEnd::kNotSent) throw ConnectorError(outcome->code, text, {.hint = outcome->hint});
  const int status = answer.end == HttpEnd::kAnswered ? answer.status : 0;
  const bool concerns_url = !url_.is_constant() && (status / 100 == 3 || status == 403 || status == 404 || status == 410);
  const bool is_down = status == 0 || (status >= 502 && status <= 504);
  const bool is_refused = outcome->scope == OutcomeScope::kConnector && status != 405 && !concerns_url;
  if (!is_down && !is_refused && status != 500) return;
  // Healthy endpoints that have only a POST route respond with 403 or 404.
  probe_code_ = status == 403 || status == 404 || status == 500 ? "http.probe" : "http.probe_failed";
  context_.set_condition({.code = probe_code_,
                          .subject = {},
                          .severity = status == 500 ? Severity::kWarning : Severity::kInfo,
                          .text = fmt::format("{}; records are sent anyway, with {}", text, name_of(config_.method)),
                          .hint = outcome->hint});
}

void HttpSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> /*resume_next*/) {
  assigned_us_ = context_.wall_us();
  if (!parts.empty()) ordering_ = parts.front().ordering();  // one for all that the connector reads
}

std::uint32_t HttpSink::at_once() const {
  if (ordering_ == Ordering::kPartition || (ordering_ == Ordering::kKey && config_.mode != Mode::kIndividual)) return 1;
  return config_.max_in_flight;
}

void HttpSink::write(const Batch& batch, WriteResult& result) {
  Write write{.batch = batch, .fates = Fates(batch.size()), .return_by_ns = time_after_ns(context_.monotonic_ns(), kPacedWriteTime)};
  for (;;) {
    send_more(write);
    if (client_->in_flight() == 0) break;
    if (std::exchange(write.awaits_turn, false)) {
      const std::uint64_t now_ns = context_.monotonic_ns();
      const std::chrono::nanoseconds wait(std::max(pacer_.ready_at_ns(), now_ns) - now_ns);
      if (!client_->wait_for(std::chrono::ceil<Duration>(wait))) continue;
    }
    const HttpFinished finished = client_->next();
    const HttpResult& answer = login_.mask(finished.result, masked_);
    pacer_.record(answer);
    Request& request = requests_[finished.tag];
    request.is_free = true;
    if (answer.status != 401 || !retry_with_new_token(write, request)) settle(write, request.chunk, answer);
  }
  if (probe_code_ != nullptr) context_.clear_condition(std::exchange(probe_code_, nullptr));  // real requests now show the health
  write.fates.report(result);
  if (write.failure) throw OutcomeError(*std::move(write.failure));
}

void HttpSink::send_more(Write& write) {
  while (client_->in_flight() < at_once()) {
    if (!write.halves.empty()) {
      if (!take_turn(write)) return;
      const Chunk half = write.halves.back();
      write.halves.pop_back();
      send(write, half);
      continue;
    }
    if (write.ended || write.next == write.batch.size() || key_is_under_way(write.batch, write.next)) return;
    if ((write.next > 0 && pacer_.ready_at_ns() > write.return_by_ns) || !take_turn(write)) return;
    const std::uint32_t left = write.batch.size() - write.next;
    const std::uint32_t half = std::exchange(resumed_half_, 0);
    write.next += send(write, {write.next, half > 0 ? std::min(half, left) : left});
  }
}

bool HttpSink::take_turn(Write& write) {
  if (client_->in_flight() > 0) {
    write.awaits_turn = !pacer_.try_acquire();
    return !write.awaits_turn;
  }
  try {
    pacer_.acquire();
    return true;
  } catch (const OutcomeError& error) {
    if (!write.halves.empty()) resumed_half_ = write.halves.back().count;
    fail(write, {}, error.outcome());
    return false;
  }
}

bool HttpSink::key_is_under_way(const Batch& batch, std::uint32_t index) const {
  if (ordering_ != Ordering::kKey) return false;
  const auto key = batch[index].key();
  return std::any_of(requests_.begin(), requests_.end(),
                     [&](const Request& request) { return !request.is_free && batch[request.chunk.first].key() == key; });
}

std::uint32_t HttpSink::send(Write& write, Chunk chunk) {
  const auto free = std::find_if(requests_.begin(), requests_.end(), [](const Request& request) { return request.is_free; });
  std::string_view login;
  try {
    const std::uint32_t limit = config_.mode == Mode::kIndividual ? 1 : std::min(chunk.count, config_.max_records);
    chunk.count = encode_body(config_, write.batch, chunk.first, url_.render(write.batch, chunk.first, limit, free->url), free->body);
    login = login_.authorization().reveal();
  } catch (const OutcomeError& error) {
    fail(write, {chunk.first, 1}, error.outcome());
    return 1;
  }
  free->is_free = false;
  free->chunk = chunk;
  free->has_renewed_token = write.token_renewed;
  std::vector<HttpHeader> ours{
      {"Content-Type", content_type_of(config_.mode, config_.record_envelope ? Format::kJson : write.batch[chunk.first].format())}};
  if (!login.empty()) ours.push_back({"Authorization", login});
  if (config_.compression == Compression::kGzip) ours.push_back({"Content-Encoding", "gzip"});
  const std::string key = config_.mode == Mode::kIndividual ? dedup_key(write.batch, write.batch[chunk.first]) : "";
  if (!key.empty()) ours.push_back({"Idempotency-Key", key});
  const std::vector<HttpHeader> headers = merge_http_headers(config_.headers, ours);
  client_->start({.method = name_of(config_.method),
                  .url = free->url,
                  .headers = headers,
                  .body = free->body,
                  .deadline_ns = context_.deadline_ns(),
                  .needs_response_body = config_.reads_responses()},
                 static_cast<std::size_t>(free - requests_.begin()));
  return chunk.count;
}

bool HttpSink::retry_with_new_token(Write& write, const Request& request) {
  if (write.failure || request.has_renewed_token || (!write.token_renewed && !login_.discard_token())) return false;
  write.token_renewed = true;
  write.halves.push_back(request.chunk);
  return true;
}

bool HttpSink::may_be_resent(const Record& record, const HttpResult& answer) const {
  if (context_.attempt() > 1 || answer.resent) return true;
  // Attempts count from 1 again after a restart, while a request of the previous run may still be running.
  return record.timestamp_us() < assigned_us_ && std::chrono::microseconds(context_.wall_us() - assigned_us_) < config_.timeout;
}

std::optional<Outcome> HttpSink::classify(const Batch& batch, Chunk chunk, const HttpResult& answer) {
  std::optional<Outcome> outcome = http_outcome(answer, resending_is_harmless());
  if (outcome && apply_configured_statuses(config_, *outcome)) return outcome;
  if (outcome) classify_request_fault(config_, *outcome);
  if (outcome && !url_.is_constant()) blame_record_url(*outcome);
  if (config_.mode != Mode::kIndividual || !may_be_resent(batch[chunk.first], answer)) return outcome;
  const std::string key = dedup_key(batch, batch[chunk.first]);
  if (outcome && answer.status == 409) {
    conflicts_.retry_if_allowed(key, *outcome);
  } else if (!outcome || is_for_good(*outcome)) {
    conflicts_.forget(key);
  }
  return outcome;
}

void HttpSink::settle(Write& write, Chunk chunk, const HttpResult& answer) {
  std::optional<Outcome> outcome = classify(write.batch, chunk, answer);
  if (!outcome && config_.response.is_used()) outcome = reported_failure(config_.response, answer);
  if (!outcome) {
    if (config_.items.is_used()) return settle_items(write, chunk, answer);
    return write.fates.deliver(chunk.first, chunk.count);
  }
  if (is_for_good(*outcome) && chunk.count > 1) {
    const std::uint32_t half = chunk.count / 2;
    write.halves.push_back({chunk.first + half, chunk.count - half});
    write.halves.push_back({chunk.first, half});
    return;
  }
  if (config_.mode == Mode::kJsonArray && is_for_good(*outcome) && outcome->hint.empty())
    outcome->hint = "if the endpoint takes one record per request and no array, set `format = \"individual\"`";
  outcome->text = fmt::format("{} {}: {}", name_of(config_.method), shown_url_, outcome->text);
  fail(write, chunk, *outcome);
}

void HttpSink::fail(Write& write, Chunk chunk, const Outcome& outcome) {
  if (outcome.scope == OutcomeScope::kConnector) {
    write.ended = true;
    write.halves.clear();
    if (!write.failure) write.failure = outcome;
    return;
  }
  if (at_once() == 1) {
    // The first failure ends the attempt, and what was not tried is offered again.
    write.ended = true;
    write.halves.clear();
    return write.fates.fail(chunk.first, outcome);
  }
  // Others have passed by now. Each record has a fate of its own, so that they need not be sent again with one that was not tried.
  write.ended = write.ended || !is_for_good(outcome);
  for (std::uint32_t i = 0; i < chunk.count; ++i) write.fates.fail(chunk.first + i, outcome);
}

void HttpSink::settle_items(Write& write, Chunk chunk, const HttpResult& answer) {
  std::vector<Item> items;
  try {
    if (answer.body_cut) throw UnreadableReport("the response exceeds 64 MiB");
    items = config_.items.record.empty()
                ? read_items(config_.items, answer.body, chunk.count)
                : read_failed_items(config_.items, answer.body, encode_lines(config_, write.batch, chunk.first, chunk.count));
  } catch (const UnreadableReport& e) {
    return fail(
        write, chunk,
        ConnectorError("http.unreadable_items",
                       fmt::format("{} answered {}, but {}: {}", shown_url_, answer.status, e.what(), answer.body.substr(0, kExcerptBytes)),
                       {.hint = "check that the paths in `items` match the response", .http_status = answer.status})
            .outcome());
  }
  for (std::uint32_t i = 0; i < chunk.count; ++i) {
    const Item& item = items[i];
    const std::uint32_t index = chunk.first + i;
    if (!item.failed) {
      write.fates.deliver(index, 1);
      continue;
    }
    // An item that failed without a status that says how will not do better next time.
    const Verdict verdict =
        classify_http_status(item.status == 0 ? 422 : item.status).value_or(Verdict{OutcomeClass::kPermanent, OutcomeScope::kRecord});
    Outcome outcome{
        .outcome_class = verdict.outcome_class,
        .scope = verdict.scope,
        .code = "http.item",
        .text = fmt::format("{} answered {}, but reported a failure for this record: {}", shown_url_, answer.status, item.error),
        .http_status = item.status,
        .retry_after = answer.retry_after};
    apply_configured_statuses(config_, outcome);
    if (is_for_good(outcome)) {
      write.fates.deliver(index, 1);
      write.fates.fail(index, outcome);
      continue;
    }
    fail(write, {index, 1}, outcome);
    // In order, what comes after it is sent again, so that the last word on each key is the right one.
    if (at_once() == 1 || outcome.scope == OutcomeScope::kConnector) return;
  }
}

}  // namespace sluice::http_sink
