// SPDX-License-Identifier: Apache-2.0
#include "runtime/plugin/isolation/host_requests.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <string_view>
#include <utility>

#include <sluice/abi/secret_state.h>
#include <sluice/abi/topic_copy.h>

namespace sluice::isolation {
namespace {

constexpr std::uint32_t kOnlyRequestId = 0;  // this client never abandons a request, so it needs no other id

}  // namespace

std::optional<ByteVector> respond_to_lasting_request(ByteReader& in, const sluice_host& host) {
  std::uint32_t id = 0;
  sluice_condition condition{};
  condition.struct_size = sizeof condition;
  sluice_lasting_request request{};
  request.struct_size = sizeof request;
  request.condition = &condition;
  if (!get(in, id) || !get(in, request.operation) || !get(in, condition.severity) || !get(in, request.found_us)) return std::nullopt;
  for (sluice_text* text : {&condition.code, &condition.subject, &condition.text, &condition.hint, &request.detail}) {
    if (!get(in, *text)) return std::nullopt;
  }
  const auto* to =
      static_cast<const sluice_host_lasting_conditions*>(host.get_extension(host.host_data, SLUICE_EXTENSION_LASTING_CONDITIONS));
  sluice_lasting_status status{};
  status.struct_size = sizeof status;
  const bool succeeded = to != nullptr && to->request(to->host_data, &request, &status) == SLUICE_OK;

  ByteVector response;
  ByteWriter out(response);
  out.put(static_cast<std::uint8_t>(HostEvent::kResponse));
  out.put(id);
  out.put(static_cast<std::uint8_t>(succeeded ? 1 : 0));
  out.put(status.count);
  out.put(status.found_us);
  out.put(status.acknowledged_before_us);
  put_text(out, {status.detail, status.detail_len});
  return response;
}

std::optional<ByteVector> respond_to_secret_request(ByteReader& in, const sluice_host& host) {
  std::uint32_t id = 0;
  sluice_secret_request request{};
  request.struct_size = sizeof request;
  if (!get(in, id) || !get(in, request.operation) || !get(in, request.name) || !get(in, request.expected) || !get(in, request.value)) {
    return std::nullopt;
  }
  const auto* to = static_cast<const sluice_host_secret_state*>(host.get_extension(host.host_data, SLUICE_EXTENSION_SECRET_STATE));
  const auto result = std::make_unique<sluice_secret_response>();
  result->struct_size = sizeof *result;
  const bool succeeded = to != nullptr && to->request(to->host_data, &request, result.get()) == SLUICE_OK;

  ByteVector response;
  ByteWriter out(response);
  out.put(static_cast<std::uint8_t>(HostEvent::kResponse));
  out.put(id);
  out.put(static_cast<std::uint8_t>(succeeded ? 1 : 0));
  put_text(out, {result->text, result->len});
  return response;
}

std::optional<ByteVector> respond_to_topic_copy_request(ByteReader& in, const sluice_host& host) {
  sluice_topic_copy_request request{};
  request.struct_size = sizeof request;
  if (!get(in, request.partitions) || !get(in, request.topic) || !get(in, request.kafka_name) || !get(in, request.configs) ||
      !get(in, request.inherited_configs)) {
    return std::nullopt;
  }
  const auto* to = static_cast<const sluice_host_topic_copy*>(host.get_extension(host.host_data, SLUICE_EXTENSION_TOPIC_COPY));
  sluice_topic_copy_response result{};
  result.struct_size = sizeof result;
  if (to != nullptr) (void)to->prepare(to->host_data, &request, &result);  // a failure has no partitions

  ByteVector response;
  ByteWriter out(response);
  out.put(static_cast<std::uint8_t>(HostEvent::kResponse));
  out.put(result.partitions);
  out.put(result.retry);
  put_text(out, {result.text, result.len});
  return response;
}

bool HostRequests::lasting(std::int32_t operation, const LastingEntry& entry, sluice_lasting_status& status) {
  ByteVector event;
  ByteWriter out(event);
  out.put(static_cast<std::uint8_t>(ChildEvent::kLastingRequest));
  out.put(kOnlyRequestId);
  out.put(operation);
  out.put(entry.severity);
  out.put(entry.found_us);
  // The child's host table has bounded the texts.
  for (const std::string* text : {&entry.code, &entry.subject, &entry.text, &entry.hint, &entry.detail}) out.put_sized(*text);

  const ByteVector response = exchange(event);
  ByteReader in(response);
  std::uint32_t id = 0;
  std::uint8_t succeeded = 0;
  sluice_text detail{};
  if (!get(in, id) || !get(in, succeeded) || succeeded == 0 || !get(in, status.count) || !get(in, status.found_us) ||
      !get(in, status.acknowledged_before_us) || !get(in, detail)) {
    return false;
  }
  status.detail_len = static_cast<std::uint32_t>(std::string_view(detail.ptr, detail.len).copy(status.detail, sizeof status.detail));
  return true;
}

plugin::SecretResponse HostRequests::secret(const plugin::SecretRequest& request) {
  ByteVector event;
  ByteWriter out(event);
  out.put(static_cast<std::uint8_t>(ChildEvent::kSecretRequest));
  out.put(kOnlyRequestId);
  out.put(request.operation);
  for (const std::string* text : {&request.name, &request.expected, &request.value}) out.put_sized(*text);

  const ByteVector response = exchange(event);
  ByteReader in(response);
  std::uint32_t id = 0;
  std::uint8_t succeeded = 0;
  sluice_text text{};
  if (!get(in, id) || !get(in, succeeded) || !get(in, text)) return std::unexpected("the daemon has closed the connector");
  if (succeeded == 0) return std::unexpected(std::string(text.ptr, text.len));
  return std::string(text.ptr, text.len);
}

plugin::TopicCopyResponse HostRequests::topic_copy(const plugin::TopicCopyRequest& request) {
  ByteVector event;
  ByteWriter out(event);
  out.put(static_cast<std::uint8_t>(ChildEvent::kTopicCopyRequest));
  out.put(request.partitions);
  for (const std::string* text : {&request.topic, &request.kafka_name, &request.configs, &request.inherited_configs}) out.put_sized(*text);

  const ByteVector response = exchange(event);
  ByteReader in(response);
  std::uint32_t partitions = 0;
  std::uint32_t retry = 0;
  sluice_text text{};
  if (!get(in, partitions) || !get(in, retry) || !get(in, text)) return {.retry = true, .text = "the daemon has closed the connector"};
  return {partitions, retry != 0, std::string(text.ptr, text.len)};
}

ByteVector HostRequests::exchange(const ByteVector& event) {
  const std::lock_guard only(request_mutex_);
  while (::send(kEventsFd, event.data(), event.size(), MSG_NOSIGNAL) < 0) {
    if (errno != EINTR) return {};
  }
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return closed_ || response_; });
  return std::exchange(response_, std::nullopt).value_or(ByteVector());
}

void HostRequests::take_response(Bytes response) {
  const std::lock_guard lock(mutex_);
  response_.emplace(response.begin(), response.end());
  changed_.notify_all();
}

void HostRequests::close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  changed_.notify_all();
}

}  // namespace sluice::isolation
