// SPDX-License-Identifier: Apache-2.0
#include "webhook_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include <sluice/record_json.hpp>
#include <sluice/utf8.hpp>

#include "form.hpp"

namespace sluice::webhook_source {
namespace {

using http_server::ListenerHandler;

// As everywhere in the daemon.
constexpr std::size_t kLabelledJsonDepthMax = 32;

// What the bytes are, whatever the sender says of them.
Format format_of(std::string_view payload, bool is_said_to_be_json) {
  if (is_said_to_be_json && is_valid_json(payload, kLabelledJsonDepthMax)) return Format::kJson;
  return is_utf8(payload) ? Format::kText : Format::kRaw;
}

HttpAnswer answer_to(PushResult result) {
  switch (result) {
    case PushResult::kStored:
      return {200, "stored"};
    case PushResult::kNotStored:
      return {503, "the records could not be stored; retry the request"};
    case PushResult::kPaused:
      return {503, "the connector is paused; retry later"};
    case PushResult::kFull:
      return {503, "the queue of records to store is full; retry later"};
    case PushResult::kTooLarge:
      return {413, "the request exceeds queue_records or queue_bytes; split it"};
  }
  return {500, "internal error: unknown result of storing the records"};
}

}  // namespace

WebhookSource::WebhookSource(const Config& config, Context& context)
    : PushSource(context, {.max_records = config.queue_records, .max_bytes = config.queue_bytes}),
      config_(config),
      context_(context),
      taken_(context.counter("taken_total", "Requests that were answered with 200")),
      turned_away_(context.counter("turned_away_total", "Requests that were answered with anything but 200")) {}

void WebhookSource::start() {
  const http_server::ListenerOptions options{.address = config_.address,
                                             .port = config_.port,
                                             .max_body = config_.max_body.bytes,
                                             .max_connections = config_.max_connections,
                                             .timeout = config_.timeout,
                                             .retry_after = std::chrono::ceil<std::chrono::seconds>(config_.retry_after),
                                             .tls = config_.tls,
                                             .listen_code = "webhook.listen",
                                             .tls_code = "webhook.tls"};
  const ListenerHandler handler{.admit = [this](const HttpPost& head) { return admit(head); },
                                .take = [this](const HttpPost& post, ListenerHandler::Answer answer) { take(post, std::move(answer)); },
                                .answers = [this](const HttpAnswer& response) { record_response(response); }};
  listener_ = std::make_unique<http_server::HttpListener>(options, handler);
  context_.log(LogLevel::kInfo, fmt::format("listening on {}{}", listener_->url(), config_.path));
  const bool authenticates = !config_.secret.empty() || !config_.signature.header.empty() || !config_.tls.client_ca_file.empty();
  if (!authenticates && !listener_->is_loopback()) {
    context_.log(LogLevel::kWarn,
                 fmt::format("{} accepts records from anyone; set secret, signature or tls.client_ca_file", listener_->url()));
  }
}

void WebhookSource::stop() {
  listener_.reset();
}

HttpAnswer WebhookSource::admit(const HttpPost& head) const {
  if (!config_.secret.empty()) {
    const auto given = head.values_of(config_.secret_header);
    if (given.size() != 1 || !http_server::is_same_secret(given.front(), config_.secret.reveal())) {
      return {403, fmt::format("the header {} is missing or does not match the secret", config_.secret_header)};
    }
  }
  if (head.path != config_.path) return {404, "the path does not match the path configured for this webhook"};
  return {200, "ok"};
}

void WebhookSource::record_response(const HttpAnswer& response) {
  (response.status == 200 ? taken_ : turned_away_).add();
  if (response.status == 200) {
    if (std::exchange(rejection_shown_, false)) context_.clear_condition("webhook.rejected", {});
  } else if (response.status != 503) {
    rejection_shown_ = true;
    context_.set_condition({.code = "webhook.rejected",
                            .subject = {},
                            .severity = Severity::kWarning,
                            .text = fmt::format("the last request was rejected with {}: {}", response.status, response.text),
                            .hint = "compare the sender's settings with the configuration of this connector"});
  }
}

void WebhookSource::take(const HttpPost& post, ListenerHandler::Answer answer) {
  if (!config_.signature.header.empty()) {
    const auto given = post.values_of(config_.signature.header);
    if (given.size() != 1 || !is_valid_signature(config_.signature, post.body, given.front())) {
      return answer({403, fmt::format("the header {} is missing or is not a valid signature of the body", config_.signature.header)});
    }
  }
  const auto decoded = decode_body(config_, post);
  if (const auto* rejection = std::get_if<HttpAnswer>(&decoded)) return answer(*rejection);
  const auto& body = std::get<DecodedBody>(decoded);

  std::vector<Header> headers;
  for (const std::string& name : config_.headers) {
    for (const std::string_view value : post.values_of(name)) headers.emplace_back(name, value);
  }
  const FormFields query = config_.keep_query.empty() ? FormFields() : decode_form(post.query);
  for (const auto& [name, value] : query) {
    if (std::ranges::count(config_.keep_query, name) > 0) headers.emplace_back(name, value);
  }
  SourceRecord record{.headers = headers, .origin_timestamp_us = context_.wall_us()};
  const auto keys = config_.key_header.empty() ? std::vector<std::string_view>() : post.values_of(config_.key_header);
  if (!keys.empty()) record.key = keys.front();

  std::vector<SourceRecord> records;
  for (const std::string_view payload : body.payloads) {
    record.payload = payload;
    record.format = format_of(payload, body.declared_json);
    records.push_back(record);
  }
  push(records, [answer = std::move(answer)](PushResult result) { answer(answer_to(result)); });
}

}  // namespace sluice::webhook_source
