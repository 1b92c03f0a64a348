// SPDX-License-Identifier: Apache-2.0
// Transforms that replace the value of a field. Their errors never quote the value, because it may be one that is to be masked.
#include <fmt/format.h>
#include <openssl/core_names.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <functional>
#include <sluice/utf8.hpp>

#include "codec/value/decimal.hpp"
#include "codec/value/json.hpp"
#include "runtime/transform/steps/mask.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

// Receives the text of a value that is not null.
using Conversion = std::function<Result<Value>(std::string_view, Arena&)>;

Result<void> convert_value(const Conversion& convert, Value& value, Arena& arena) {
  if (value.is(Kind::kNull)) return {};
  SLUICE_TRY(const auto text, to_text(value, arena));
  SLUICE_TRY(value, convert(text, arena));
  return check_memory(arena);
}

Result<void> convert_matches(const Path& path, const Conversion& convert, Event& event, Arena& arena) {
  return path.update(event, arena, [&](Value& value) { return convert_value(convert, value, arena); });
}

StepPtr converting_step(Options& options, const Conversion& convert) {
  return editing_step(
      [paths = Path::list(options, Path::Matches::kWithFlattened), convert](Event& event, Arena& arena) -> Result<void> {
        for (const Path& path : paths) SLUICE_CHECK(convert_matches(path, convert, event, arena));
        return {};
      },
      [convert](Value& value, Arena& arena) { return convert_value(convert, value, arena); });
}

std::string trimmed_lowercase(std::string_view text) {
  text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  std::string out(text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size())));
  for (char& c : out) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return out;
}

Result<Value> cast_to_number(std::string_view text, Arena& arena) {
  if (is_json_number(text)) return Value::number(text);
  const std::string word = trimmed_lowercase(text);
  if (word.empty()) return Value();
  if (word == "true" || word == "false") return Value::number(word == "true" ? "1" : "0");
  if (const auto number = normalize_number(word)) return Value::number(arena.copy(*number));
  return fail(Errc::kDecode, "the value is not a number such as 1234.5, with no thousands separator or unit");
}

Result<Value> cast_to_integer(std::string_view text, Arena& arena) {
  SLUICE_TRY(const Value number, cast_to_number(text, arena));
  if (number.is(Kind::kNull)) return number;
  const auto whole = Decimal::parse(number.text()).whole();
  if (!whole) return fail(Errc::kDecode, "the value has a fraction or more than 1000 digits; cast it to \"number\", or round it with jq");
  return Value::number(arena.copy(*whole));
}

Result<Value> cast_to_boolean(std::string_view text, Arena& /*arena*/) {
  const std::string word = trimmed_lowercase(text);
  if (word.empty()) return Value();
  if (word == "true" || word == "t" || word == "yes" || word == "1") return Value::boolean(true);
  if (word == "false" || word == "f" || word == "no" || word == "0") return Value::boolean(false);
  return fail(Errc::kDecode, "the value is not one of true, false, t, f, yes, no, 1 and 0");
}

Result<Value> cast_to_string(std::string_view text, Arena& /*arena*/) {
  if (!is_utf8(text)) return fail(Errc::kDecode, "the value is not UTF-8 text");
  return Value::string(text);
}

Conversion find_cast(std::string_view type, Options& options) {
  if (type == "string") return cast_to_string;
  if (type == "integer") return cast_to_integer;
  if (type == "number") return cast_to_number;
  if (type == "boolean") return cast_to_boolean;
  options.reject("fields", fmt::format("cannot cast to \"{}\"; {}", type, suggest(type, {"string", "integer", "number", "boolean"})));
  return {};
}

std::shared_ptr<EVP_MAC_CTX> keyed_sha256(std::string_view secret) {
  const std::unique_ptr<EVP_MAC, decltype(&EVP_MAC_free)> mac(EVP_MAC_fetch(nullptr, "HMAC", nullptr), EVP_MAC_free);
  if (!mac) return nullptr;
  std::shared_ptr<EVP_MAC_CTX> context(EVP_MAC_CTX_new(mac.get()), EVP_MAC_CTX_free);
  std::string digest = "SHA256";
  const std::array parameters{OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest.data(), 0), OSSL_PARAM_construct_end()};
  const auto* const key = reinterpret_cast<const unsigned char*>(secret.data());
  return context && EVP_MAC_init(context.get(), key, secret.size(), parameters.data()) == 1 ? context : nullptr;
}

Conversion with_fallback(Conversion convert, const Value& fallback, Options& options) {
  Arena scratch;
  const auto text = to_text(fallback, scratch);
  if (fallback.is_container() || !text || (convert && !convert(*text, scratch))) {
    options.reject("fallback", R"(a fallback must have the type of its field; "" gives null for a number or boolean)");
    return convert;
  }
  return [convert = std::move(convert), other = std::string(*text)](std::string_view value, Arena& arena) {
    const Result<Value> converted = convert(value, arena);
    return converted ? converted : convert(arena.copy(other), arena);
  };
}

// Converts every value that it can, and fails with the first error. After an error, the event is marked as modified only if this step
// has converted a value.
struct Caster {
  std::vector<std::pair<Path, Conversion>> casts{};

  Result<void> operator()(Event& event, Arena& arena) const {
    Result<void> result;
    bool has_converted = false;
    for (const auto& cast : casts) {
      const auto visit = [&](Value& value) -> Result<void> {
        auto converted = convert_value(cast.second, value, arena);
        has_converted = has_converted || converted;
        if (converted || arena.over_limit()) return converted;
        if (result) result = fail(Errc::kDecode, fmt::format("field '{}': {}", cast.first.text(), converted.error().message()));
        return {};
      };
      const auto walked = cast.first.update(event, arena, std::cref(visit));
      if (!walked && result) result = walked;
    }
    if (!result) event.modified = has_converted;
    return result;
  }
};

StepPtr make_cast(Options& options) {
  Caster caster;
  auto& casts = caster.casts;
  for (const auto& [path, type] : read_path_table(options, "fields", Path::Matches::kMany))
    casts.emplace_back(path, find_cast(type.text(), options));
  if (casts.empty()) options.reject("fields", R"("fields" must map fields to types, such as { status = "integer" })");
  const std::size_t watched = options.watches().size();
  for (const auto& [path, fallback] : read_path_table(options, "fallback", Path::Matches::kMany)) {
    const auto cast = std::ranges::find(casts, path.text(), [](const auto& each) { return each.first.text(); });
    if (cast == casts.end()) {
      options.reject("fallback", fmt::format(R"('{}' is not in "fields")", path.text()));
    } else {
      cast->second = with_fallback(std::move(cast->second), fallback, options);
    }
  }
  options.watches().resize(watched);  // these paths only name others
  return editing_step(std::move(caster));
}

StepPtr make_hash(Options& options) {
  const std::string_view secret = options.text("secret");
  if (secret.empty()) options.reject("secret", "\"secret\" must not be empty");
  const auto context = options.ok() ? keyed_sha256(secret) : nullptr;
  if (!context) options.reject("secret", "OpenSSL cannot compute HMAC-SHA-256 with this secret");
  return converting_step(options, [context](std::string_view text, Arena& arena) -> Result<Value> {
    std::array<unsigned char, 32> digest{};
    std::size_t size = 0;
    if (EVP_MAC_init(context.get(), nullptr, 0, nullptr) != 1 ||
        EVP_MAC_update(context.get(), reinterpret_cast<const unsigned char*>(text.data()), text.size()) != 1 ||
        EVP_MAC_final(context.get(), digest.data(), &size, digest.size()) != 1) {
      return fail(Errc::kInternal, "OpenSSL failed to compute HMAC-SHA-256");
    }
    return Value::string(arena.copy(fmt::format("{:02x}", fmt::join(digest, ""))));
  });
}

}  // namespace

Result<Value> cast_text(std::string_view text, std::string_view type, Arena& arena) {
  if (type == "integer") return cast_to_integer(text, arena);
  if (type == "number") return cast_to_number(text, arena);
  return type == "boolean" ? cast_to_boolean(text, arena) : cast_to_string(text, arena);
}

StepTypes value_steps() {
  using enum config::Kind;
  return {
      {"cast",
       {required_key("fields", kMap), optional_key("fallback", kMap), optional_key("partial", kBool, "false")},
       from_options(make_cast)},
      {"mask",
       {optional_key("replacement", kString, R"("***")"), ranged_key("keep_last", kInteger, "0", 0, 64), optional_key("pattern"),
        choice_key("field_names", {"auto", "mask", "keep"}), required_key("fields", kArray)},
       from_options(make_mask)},
      {"hash", {{.name = "secret", .is_required = true, .is_secret = true}, required_key("fields", kArray)}, from_options(make_hash)},
  };
}

}  // namespace sluice::transform
