// SPDX-License-Identifier: Apache-2.0
#include "http2_server.hpp"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <new>
#include <utility>

#include <sluice/http_request_head.hpp>

namespace sluice::otlp_source {
namespace {

using http_server::HttpAnswer;
using http_server::HttpFields;

constexpr std::uint32_t kStreamsMax = 100;
constexpr std::uint32_t kWindowBytes = 4U << 20;
constexpr std::size_t kHeaderOverhead = 32;  // RFC 9113 adds it to each header's size

// Views of `fields`.
std::vector<nghttp2_nv> to_name_values(HttpFields& fields) {
  std::vector<nghttp2_nv> list;
  list.reserve(fields.size());
  for (auto& [name, value] : fields) {
    list.push_back({reinterpret_cast<std::uint8_t*>(name.data()), reinterpret_cast<std::uint8_t*>(value.data()), name.size(), value.size(),
                    NGHTTP2_NV_FLAG_NONE});
  }
  return list;
}

std::string_view as_chars(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

class Http2Server final : public http_server::Http2Connection {
 public:
  Http2Server(const http_server::ListenerOptions& options, const http_server::ListenerHandler& handler, Defer defer)
      : options_(options), handler_(handler), defer_(std::move(defer)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    if (nghttp2_session_callbacks_new(&callbacks) != 0) throw std::bad_alloc();
    set_callbacks(callbacks);
    const int failure = nghttp2_session_server_new(&session_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    if (failure != 0) throw std::bad_alloc();
    const std::array<nghttp2_settings_entry, 3> settings{{{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kStreamsMax},
                                                          {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes},
                                                          {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, http_server::kHeadBytesMax}}};
    check(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size()));
    check(nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindowBytes));
  }
  Http2Server(const Http2Server&) = delete;
  Http2Server& operator=(const Http2Server&) = delete;
  ~Http2Server() override { nghttp2_session_del(session_); }

  void receive(std::string_view bytes) override {
    if (!is_broken_) check(nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()));
  }

  std::string output() override {
    apply_timeouts();
    std::string bytes;
    for (ssize_t size = 1; size > 0 && !is_broken_;) {
      const std::uint8_t* data = nullptr;
      size = nghttp2_session_mem_send(session_, &data);
      check(size);
      if (size > 0) bytes += as_chars(data, static_cast<std::size_t>(size));
    }
    return bytes;
  }

  [[nodiscard]] bool is_idle() const override { return streams_.empty(); }
  [[nodiscard]] bool is_finished() const override {
    return is_broken_ || (nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0);
  }

 private:
  using Clock = std::chrono::steady_clock;
  // Each phase has `timeout` to end.
  enum class Phase : std::uint8_t { kReceiving, kStoring, kResponding };

  struct Stream {
    Phase phase = Phase::kReceiving;
    Clock::time_point since = Clock::now();
    std::string method{};
    std::string content_type{};
    std::size_t head_bytes = 0;
    http_server::HttpPost post{};
    http_server::HttpResponse response{};
    std::size_t sent = 0;  // of the response's body
  };

  // No exception may cross nghttp2.
  template <typename Action>
  static int guarded(void* self, const Action& action) noexcept {
    try {
      action(*static_cast<Http2Server*>(self));
      return 0;
    } catch (...) {
      return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
  }

  static void set_callbacks(nghttp2_session_callbacks* callbacks) {
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
      return guarded(self, [&](Http2Server& server) { server.streams_.try_emplace(frame->hd.stream_id, Stream{}); });
    });
    nghttp2_session_callbacks_set_on_header_callback(callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                                                                   std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                                                                   std::uint8_t, void* self) {
      return guarded(self, [&](Http2Server& server) { server.add_header(*frame, as_chars(name, name_size), as_chars(value, value_size)); });
    });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t id, const std::uint8_t* data, std::size_t size, void* self) {
          return guarded(self, [&](Http2Server& server) { server.add_data(id, as_chars(data, size)); });
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
      return guarded(self, [&](Http2Server& server) { server.end_frame(*frame); });
    });
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, [](nghttp2_session*, std::int32_t id, std::uint32_t, void* self) {
      return guarded(self, [&](Http2Server& server) {
        if (auto closed = server.streams_.extract(id)) server.release_body(closed.mapped());
      });
    });
  }

  void check(ssize_t result) { is_broken_ = is_broken_ || result < 0; }

  Stream* receiving(std::int32_t id) {
    const auto found = streams_.find(id);
    return found != streams_.end() && found->second.phase == Phase::kReceiving ? &found->second : nullptr;
  }

  std::string release_body(Stream& stream) {
    buffered_ -= stream.post.body.size();
    return std::exchange(stream.post.body, {});
  }

  void add_header(const nghttp2_frame& frame, std::string_view name, std::string_view value) {
    Stream* const stream = receiving(frame.hd.stream_id);
    if (stream == nullptr || frame.headers.cat != NGHTTP2_HCAT_REQUEST) return;
    stream->head_bytes += name.size() + value.size() + kHeaderOverhead;
    if (stream->head_bytes > http_server::kHeadBytesMax) return;
    if (name == ":method") stream->method = value;
    if (name == ":path") stream->post.path = value.substr(0, value.find('?'));
    if (name == "content-type") stream->content_type = value;
    if (name == "content-encoding" && value != "identity") stream->post.content_codings = split_http_list(value);
    stream->post.headers.emplace_back(name, value);
  }

  void add_data(std::int32_t id, std::string_view data) {
    Stream* const stream = receiving(id);
    if (stream == nullptr) return;
    if (stream->post.body.size() + data.size() > options_.max_body)
      return answer(id, {413, "the body exceeds max_body (" + std::to_string(options_.max_body) + " bytes)"});
    if (buffered_ + data.size() > 2 * options_.max_body) return answer(id, {503, "too many requests are in progress; retry later"});
    stream->post.body += data;
    buffered_ += data.size();
  }

  [[nodiscard]] HttpAnswer admit(const Stream& stream) const {
    if (stream.head_bytes > http_server::kHeadBytesMax) return {431, "the headers are too large"};
    if (stream.method != "POST" && stream.method != "HEAD") return {405, "method not allowed; use POST"};
    return handler_.admit(stream.post);
  }

  void end_frame(const nghttp2_frame& frame) {
    const std::int32_t id = frame.hd.stream_id;
    Stream* const stream = receiving(id);
    if (stream == nullptr || (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA)) return;
    if (frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
      stream->post.is_http2 = true;
      stream->post.is_head = stream->method == "HEAD";
      if (const HttpAnswer first = admit(*stream); first.status != 200 || stream->post.is_head) return answer(id, first);
    }
    if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return;
    stream->phase = Phase::kStoring;
    stream->since = Clock::now();
    buffered_ -= stream->post.body.size();
    handler_.take(std::exchange(stream->post, {}),
                  [this, id, defer = defer_](const HttpAnswer& result) { defer([this, id, result] { answer(id, result); }); });
  }

  // Only a stream's first answer counts, and none after the client has reset it.
  void answer(std::int32_t id, const HttpAnswer& result) {
    const auto found = streams_.find(id);
    if (found == streams_.end() || found->second.phase == Phase::kResponding) return;
    Stream& stream = found->second;
    stream.phase = Phase::kResponding;
    stream.since = Clock::now();
    release_body(stream);
    stream.response = respond(options_, handler_, stream.content_type, result);
    HttpFields& headers = stream.response.headers;
    headers.emplace(headers.begin(), ":status", std::to_string(stream.response.status));
    const std::vector<nghttp2_nv> list = to_name_values(headers);
    const nghttp2_data_provider body{.source = {.ptr = &stream}, .read_callback = read_response};
    const bool has_body = !stream.response.body.empty() && stream.method != "HEAD";
    check(nghttp2_submit_response(session_, id, list.data(), list.size(), has_body ? &body : nullptr));
  }

  static ssize_t read_response(nghttp2_session* session, std::int32_t id, std::uint8_t* out, std::size_t capacity, std::uint32_t* flags,
                               nghttp2_data_source* source, void* self) {
    Stream& stream = *static_cast<Stream*>(source->ptr);
    const std::size_t size = stream.response.body.copy(reinterpret_cast<char*>(out), capacity, stream.sent);
    stream.sent += size;
    if (stream.sent < stream.response.body.size()) return static_cast<ssize_t>(size);
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (stream.response.trailers.empty()) return static_cast<ssize_t>(size);
    *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
    const int failure = guarded(self, [&](Http2Server& server) {
      const std::vector<nghttp2_nv> list = to_name_values(stream.response.trailers);
      server.check(nghttp2_submit_trailer(session, id, list.data(), list.size()));
    });
    return failure != 0 ? failure : static_cast<ssize_t>(size);
  }

  void apply_timeouts() {
    const Clock::time_point limit = Clock::now() - options_.timeout;
    for (auto& [id, stream] : streams_) {
      if (stream.since > limit) continue;
      if (stream.phase == Phase::kResponding) {
        stream.since = Clock::now();
        check(nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL));
      } else {
        answer(id, {503, "timed out while receiving or storing the request; retry it, which may create duplicates"});
      }
    }
  }

  const http_server::ListenerOptions& options_;
  const http_server::ListenerHandler& handler_;
  const Defer defer_;
  nghttp2_session* session_ = nullptr;
  std::map<std::int32_t, Stream> streams_;
  std::size_t buffered_ = 0;  // the bytes of all streams' bodies
  bool is_broken_ = false;
};

}  // namespace

std::unique_ptr<http_server::Http2Connection> open_http2(const http_server::ListenerOptions& options,
                                                         const http_server::ListenerHandler& handler,
                                                         http_server::Http2Connection::Defer defer) {
  return std::make_unique<Http2Server>(options, handler, std::move(defer));
}

}  // namespace sluice::otlp_source
