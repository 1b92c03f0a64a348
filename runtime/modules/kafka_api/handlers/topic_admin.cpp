// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/metadata/errc.hpp"
#include "runtime/api/http/access/audit_log.hpp"

namespace sluice::kafka_api {
namespace {

std::string error_message_of(const http::Response& response) {
  boost::system::error_code error;
  const boost::json::value body = boost::json::parse(response.body, error);
  const boost::json::value* message = body.find_pointer("/detail", error);
  return message != nullptr && message->is_string() ? std::string(message->get_string()) : response.body;
}

}  // namespace

Outcome<void> TopicAdmin::delete_topic(const client::TopicName& name) const {
  return call("DELETE", name, "", "{}");
}

Outcome<void> TopicAdmin::add_partitions(const client::TopicName& name, std::int32_t total, bool dry_run) const {
  return call("POST", name, "partitions", fmt::format(R"({{"total":{},"allow_moved_keys":true,"dry_run":{}}})", total, dry_run));
}

Outcome<std::string> TopicAdmin::cluster_report() const {
  return send("GET", {"api", "v1", "cluster"}, "");
}

Outcome<void> TopicAdmin::call(std::string method, const client::TopicName& name, std::string_view action, std::string body) const {
  std::vector<std::string> segments{"api", "v1", "topics", name.stream, name.topic};
  if (!action.empty()) segments.emplace_back(action);
  const auto sent = send(std::move(method), std::move(segments), std::move(body));
  if (!sent) return std::unexpected(sent.error());
  return {};
}

Outcome<std::string> TopicAdmin::send(std::string method, std::vector<std::string> segments, std::string body) const {
  if (stop_.stop_requested()) return refuse(ErrorCode::kRequestTimedOut, "the node is stopping");
  http::Request request;
  request.method = method;
  request.segments = std::move(segments);
  request.body = std::move(body);
  request.role = http::Role::kAdmin;
  request.stop = stop_;
  const http::Head head{.method = std::move(method), .host = "localhost", .content_type = "application/json", .has_request_header = true};
  const auto route = router_.admit(head, request);
  if (!route) return refuse(ErrorCode::kInvalidRequest, route.error().message());
  const http::Response response = (*route)->handler(request);
  if (response.status < 300) return response.body;
  const ErrorCode code = response.status == 404   ? ErrorCode::kUnknownTopicOrPartition
                         : response.status >= 500 ? ErrorCode::kRequestTimedOut
                                                  : ErrorCode::kPolicyViolation;
  return refuse(code, error_message_of(response));
}

Outcome<void> create_topic(const Broker& broker, const client::TopicName& name, const client::TopicOptions& options) {
  if (broker.stop.stop_requested()) return refuse(ErrorCode::kRequestTimedOut, "the node is stopping");
  const auto created = broker.client.create_topic(name, options);
  if (!created) return std::unexpected(to_admin_refusal(created.error()));
  return {};
}

Refusal to_admin_refusal(const Error& error) {
  const auto with = [&](ErrorCode code) { return Refusal{code, error.message()}; };
  if (error.is(client::Errc::kTopicExists)) return with(ErrorCode::kTopicAlreadyExists);
  if (error.is(client::Errc::kTopicNotFound)) return with(ErrorCode::kUnknownTopicOrPartition);
  if (error.is(client::Errc::kStorageFull)) return with(ErrorCode::kKafkaStorageError);
  if (error.is(metadata::Errc::kFeatureLevel) || error.is(metadata::Errc::kTooNew)) return with(ErrorCode::kInvalidConfig);
  if (error.kind() == ErrorKind::kInvalidInput) return with(ErrorCode::kInvalidConfig);
  return with(error.kind() == ErrorKind::kConflict ? ErrorCode::kPolicyViolation : ErrorCode::kRequestTimedOut);
}

void audit(const Caller& caller, std::string_view action, std::string_view topic, const Outcome<void>& outcome) {
  const std::string peer = fmt::format("{}:{}", caller.peer.host, caller.peer.port);
  const std::string result = outcome ? "ok" : fmt::format("error_{}", static_cast<int>(outcome.error().code));
  const std::string details = caller.port->name.empty() ? "" : "listener=" + caller.port->name;
  http::write_audit_line(
      {.key_name = caller.key.name, .peer = peer, .action = action, .object = topic, .outcome = result, .details = details});
}

}  // namespace sluice::kafka_api
