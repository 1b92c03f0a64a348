// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>

#include <boost/json.hpp>
#include <sluice/utf8.hpp>

#include "codec/value/json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/modules/formats/builtin_registry.hpp"
#include "runtime/modules/formats/codecs.hpp"
#include "runtime/modules/registry/server/routes.hpp"
#include "runtime/modules/registry/server/state.hpp"

namespace sluice::registry {
namespace {

constexpr std::size_t kFrameHeaderBytes = 5;
constexpr std::size_t kDecodedBytesMax = 16U << 20;  // per response

// Decodes the keys and payloads of one response.
class FramedDecoder {
 public:
  explicit FramedDecoder(const std::map<Id, schemas::Type>& types) : types_(types) {}

  void amend(boost::json::object& record, const std::string& field) {
    const auto bytes = http::take_bytes(record, field).value_or(std::nullopt);
    if (!bytes || bytes->size() < kFrameHeaderBytes || as_text(*bytes).front() != '\0' || decoded_bytes_ > kDecodedBytesMax) return;
    std::uint32_t id = 0;
    for (const char byte : as_text(*bytes).substr(1, 4)) id = (id << 8U) | static_cast<unsigned char>(byte);
    const auto type = types_.find(static_cast<Id>(id));
    if (type == types_.end()) return;
    transform::Arena arena;
    const auto value =
        codec(type->second).decode({.id = {}, .key = {}, .payload = Bytes(*bytes), .origin_timestamp = {}, .headers = {}}, arena);
    std::string text;
    if (!value || !*value || !transform::write_json(**value, text) || !is_utf8(text)) return;
    decoded_bytes_ += text.size();
    record[field + "_decoded"] = text;
  }

 private:
  transform::Codec& codec(schemas::Type type) {
    std::unique_ptr<transform::Codec>& made = codecs_[type];
    if (made) return *made;
    transform::Value table = transform::Value::object();
    table.append(arena_, "registry", transform::Value::string(format::kBuiltinRegistry));
    transform::Options options(table, "");
    const char* name = type == schemas::Type::protobuf ? "protobuf" : "json_schema";
    made = factory_(type == schemas::Type::avro ? "avro" : name, options, transform::Direction::kDecode);
    return *made;
  }

  const std::map<Id, schemas::Type>& types_;
  const transform::CodecFactory factory_ = format::make_codec_factory({});
  transform::Arena arena_;
  std::map<schemas::Type, std::unique_ptr<transform::Codec>> codecs_;
  std::size_t decoded_bytes_ = 0;
};

std::string with_decoded_fields(Store& store, const std::string& lines) try {
  std::map<Id, schemas::Type> types;
  store.read([&](const State& state) {
    for (const auto& [id, stored] : state.schemas) {
      if (stored.uses > 0) types.emplace(id, stored.content.type);
    }
  });
  FramedDecoder decoder(types);
  std::string out;
  for (std::string_view rest = lines; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    boost::json::value record = boost::json::parse(line);
    for (const char* field : {"key", "payload"}) decoder.amend(record.as_object(), field);
    out += boost::json::serialize(record) + '\n';
  }
  return out;
} catch (const Refusal&) {
  return lines;
}

}  // namespace

void add_record_decoding(http::Router& router, Store* store) {
  router.for_each_route([store](http::Route& route) {
    if (route.method != "GET" || route.pattern != "/api/v1/topics/{stream}/{topic}/records") return;
    route.handler = [store, inner = std::move(route.handler)](const http::Request& request) {
      const auto decode = request.query.find("decode");
      const bool decodes = decode != request.query.end() && decode->second == "true";
      if (decode != request.query.end() && !decodes && decode->second != "false")
        return http::problem(Error(http::Errc::kBadRequest, "the parameter 'decode' must be true or false"));
      http::Response response = inner(request);
      if (decodes && store != nullptr && response.status == 200 && !response.body.empty())
        response.body = with_decoded_fields(*store, response.body);
      return response;
    };
  });
}

}  // namespace sluice::registry
