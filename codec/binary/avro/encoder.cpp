// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include <sluice/base64.hpp>

#include "codec/binary/avro/avro.hpp"
#include "codec/binary/avro/fit.hpp"
#include "codec/binary/avro/logical.hpp"
#include "codec/binary/postgres_text.hpp"
#include "codec/binary/real.hpp"
#include "codec/binary/wire.hpp"
#include "codec/value/type_tag.hpp"

namespace sluice::format {
namespace {

// A schema writes default bytes as the code points 0 to 255.
std::string default_bytes(std::string_view utf8) {
  std::string bytes;
  for (std::size_t i = 0; i < utf8.size(); ++i) {
    const auto lead = static_cast<unsigned char>(utf8[i]);
    if (lead > 0xC3) throw FormatError("the default has a character above U+00FF");
    bytes += static_cast<char>(lead < 0x80 ? lead : lead << 6 | (utf8[++i] & 0x3F));
  }
  return bytes;
}

// Ends the record, while any other FormatError only rules out the branch that is being tried.
struct AvroLimitError : FormatError {
  using FormatError::FormatError;
};

class AvroEncoder {
 public:
  struct Place {
    std::size_t depth = 0;
    bool in_default = false;
    bool in_array_text = false;
    bool in_trial = false;  // the output will be discarded
  };

  AvroEncoder(const AvroOptions& options, std::string& out) : options_(options), out_(out) {}

  void write(const AvroType& type, const Value& value, Place place) {
    check_output_limits(place);
    if (type.kind == AvroKind::kUnion) return write_union(type, value, place);
    if (avro_fit(type, value) == AvroFit::kNone) throw FormatError(mismatch(type, value));
    ++place.depth;
    switch (type.kind) {
      case AvroKind::kBoolean:
        return out_.push_back(value.is_true() ? '\1' : '\0');
      case AvroKind::kInt:
      case AvroKind::kLong:
        return write_integer(type, value);
      case AvroKind::kFloat:
        return write_real(nearest_real<float>(value.text()));
      case AvroKind::kDouble:
        return write_real(nearest_real<double>(value.text()));
      case AvroKind::kString:
        return write_sized(value.text());
      case AvroKind::kBytes:
      case AvroKind::kFixed:
        return write_bytes(type, value, place);
      case AvroKind::kEnum:
        if (!type.index.contains(value.text())) throw FormatError(fmt::format("expected one of {}", fmt::join(type.symbols, ", ")));
        return append_zigzag(static_cast<std::int64_t>(type.index.at(value.text())), out_);
      case AvroKind::kRecord:
        return write_record(type, value, place);
      case AvroKind::kArray:
      case AvroKind::kMap:
        if (!value.is(Kind::kString)) return write_block(*type.children.front(), value, place);
        if (place.in_default) throw FormatError(mismatch(type, value));
        place.in_array_text = true;
        return write_block(*type.children.front(), parse_postgres_array(value.text(), scratch_), place);
      default:
        return;
    }
  }

 private:
  // Defaults can expand exponentially without adding a byte.
  static constexpr std::size_t kDefaultValuesMax = 20'000'000;
  static constexpr std::size_t kNoBranch = SIZE_MAX;

  struct Choice {
    std::size_t branch = kNoBranch;
    std::size_t rival = kNoBranch;  // another branch that fits as well
    std::size_t dropped_fields = 0;
    std::string error{};  // why there is no branch
  };

  static std::string mismatch(const AvroType& type, const Value& value) {
    return fmt::format("the schema expects {}, but the value is {}", type.name, describe(value.kind()));
  }

  void check_output_limits(Place place) {
    if (place.depth > transform::kDepthMax) throw AvroLimitError("the record is nested deeper than the limit of 128 levels");
    if (out_.size() > transform::kWorkBytesMax) throw AvroLimitError("the encoded record is larger than the limit of 256 MiB");
    if (place.in_default && ++default_values_ > kDefaultValuesMax)
      throw AvroLimitError("the record takes more values from defaults than the limit of 20,000,000");
  }

  void write_branch(const AvroType& type, std::size_t branch, const Value& value, Place place) {
    append_zigzag(static_cast<std::int64_t>(branch), out_);
    write(*type.children[branch], value, place);
  }

  void write_union(const AvroType& type, const Value& value, Place place) {
    if (options_.unions == AvroUnions::kNamed && !place.in_default && !place.in_array_text && !value.is(Kind::kNull)) {
      const std::size_t branch = named_branch(type, value);
      return write_branch(type, branch, value.fields().front().value, place);
    }
    if (const std::size_t only = obvious_branch(type, value); only != kNoBranch) return write_branch(type, only, value, place);
    const Choice choice = value.is(Kind::kObject) ? remembered_choice(type, value, place) : choose_for_scalar(type, value, place);
    if (choice.branch == kNoBranch) throw FormatError(choice.error.empty() ? mismatch(type, value) : choice.error);
    if (place.in_trial) {
      dropped_fields_ += choice.dropped_fields;
      return;
    }
    if (choice.rival != kNoBranch && options_.unions != AvroUnions::kFirstMatch && !place.in_default) {
      throw FormatError(fmt::format(R"(the value fits both {} and {}; set unions = "named" and give the branch, or unions = "first_match")",
                                    type.children[choice.branch]->branch_name(), type.children[choice.rival]->branch_name()));
    }
    write_branch(type, choice.branch, value, place);
  }

  static std::size_t named_branch(const AvroType& type, const Value& wrapper) {
    const auto names = [&] {
      std::string all;
      for (const AvroType* branch : type.children) all.append(all.empty() ? "" : ", ").append(branch->branch_name());
      return all;
    };
    if (wrapper.fields().size() != 1) throw FormatError("expected an object with one field that names the union's branch: " + names());
    const std::string_view name = wrapper.fields().front().name;
    auto found = std::ranges::find(type.children, name, &AvroType::branch_name);
    if (found == type.children.end() && std::ranges::count(type.children, name, &AvroType::name) == 1)
      found = std::ranges::find(type.children, name, &AvroType::name);
    if (found == type.children.end()) throw FormatError(fmt::format("the union has no branch \"{:.100}\"; it has: {}", name, names()));
    return static_cast<std::size_t>(found - type.children.begin());
  }

  // The only branch for this kind of value, or the branch that an object was decoded from: an edit never changes its type.
  static std::size_t obvious_branch(const AvroType& type, const Value& value) {
    std::size_t last = kNoBranch;
    std::size_t count = 0;
    for (std::size_t i = 0; i < type.children.size(); ++i) {
      if (avro_fit(*type.children[i], value) == AvroFit::kNone) continue;
      if (value.is(Kind::kObject) && was_decoded_as(*type.children[i], value)) return i;
      last = i;
      ++count;
    }
    return count == 1 ? last : kNoBranch;
  }

  static bool was_decoded_as(const AvroType& type, const Value& value) {
    return type.tag != 0 && type.tag == (value.type_tag() & transform::kTypeTagMax);
  }

  // The number of fields that `type` would drop. Empty if the value does not fit; the first reason is kept in `choice`.
  std::optional<std::size_t> try_branch(const AvroType& type, const Value& value, Place place, Choice& choice) {
    if (avro_fit(type, value) == AvroFit::kNone) return std::nullopt;
    const std::size_t start = out_.size();
    const std::size_t dropped_before = std::exchange(dropped_fields_, 0);
    std::optional<std::size_t> dropped;
    place.in_trial = true;
    try {
      write(type, value, place);
      dropped = dropped_fields_;
    } catch (const AvroLimitError&) {
      throw;
    } catch (const FormatError& e) {
      if (choice.error.empty()) choice.error = e.what();
    }
    out_.resize(start);
    dropped_fields_ = dropped_before;
    return dropped;
  }

  Choice choose_for_scalar(const AvroType& type, const Value& value, Place place) {
    Choice choice;
    for (std::size_t i = 0; i < type.children.size(); ++i) {
      const AvroType& branch = *type.children[i];
      // The specification gives a default the first branch that fits.
      if ((place.in_default || was_decoded_as(branch, value)) && try_branch(branch, value, place, choice)) return {.branch = i};
    }
    for (const AvroFit fit : {AvroFit::kExact, AvroFit::kConverted, AvroFit::kAlternative, AvroFit::kLastResort}) {
      for (std::size_t i = 0; i < type.children.size() && choice.rival == kNoBranch; ++i) {
        const AvroType& branch = *type.children[i];
        const bool has_branch = choice.branch != kNoBranch;
        if (avro_fit(branch, value) != fit || (has_branch && !is_rival_branch(*type.children[choice.branch], branch, value))) continue;
        if (try_branch(branch, value, place, choice)) (has_branch ? choice.rival : choice.branch) = i;
      }
    }
    return choice;
  }

  // Each trial of an outer union visits the inner ones again, which would take exponential time.
  Choice remembered_choice(const AvroType& type, const Value& object, Place place) {
    const auto key = std::pair(&type, &object);
    if (const auto found = choices_.find(key); found != choices_.end()) return found->second;
    Choice choice = choose_for_object(type, object, place);
    if (place.in_trial) choices_.emplace(key, choice);
    return choice;
  }

  // The branches that drop the fewest fields fit best. Among records, one that needs no default beats one that does.
  Choice choose_for_object(const AvroType& type, const Value& object, Place place) {
    Choice choice;
    std::vector<std::size_t> best;
    for (std::size_t i = 0; i < type.children.size(); ++i) {
      const AvroType& branch = *type.children[i];
      if (branch.kind == AvroKind::kRecord && !ignores_unknown_fields(place) && !knows_all_fields(branch, object)) continue;
      const std::optional<std::size_t> dropped = try_branch(branch, object, place, choice);
      if (dropped && place.in_default) return {.branch = i};
      if (!dropped || (!best.empty() && *dropped > choice.dropped_fields)) continue;
      if (*dropped < choice.dropped_fields) best.clear();
      choice.dropped_fields = *dropped;
      best.push_back(i);
    }
    const auto is_complete = [&](std::size_t i) {
      const AvroType& branch = *type.children[i];
      const auto given =
          std::ranges::count_if(object.fields(), [&](const auto& field) { return field_index(branch, field.name).has_value(); });
      return branch.kind == AvroKind::kRecord && given == std::ssize(branch.fields);
    };
    if (best.size() > 1 && options_.unions != AvroUnions::kFirstMatch && std::ranges::any_of(best, is_complete))
      std::erase_if(best, [&](std::size_t i) { return type.children[i]->kind == AvroKind::kRecord && !is_complete(i); });
    if (!best.empty()) choice.branch = best[0];
    if (best.size() > 1) choice.rival = best[1];
    if (best.empty() && choice.error.empty())
      choice.error =
          fmt::format("no branch of {} has all the fields of the object; delete the others, or set ignore_unknown_fields", type.name);
    return choice;
  }

  void write_integer(const AvroType& type, const Value& value) {
    const std::optional<std::int64_t> number = value.is(Kind::kString) ? encode_temporal(type, value.text()) : value.to_int64();
    if (!number || (type.kind == AvroKind::kInt && !std::in_range<std::int32_t>(*number)))
      throw FormatError(fmt::format("the number does not fit the type {}", type.name));
    append_zigzag(*number, out_);
  }

  template <typename T>
  void write_real(T number) {
    out_.append(reinterpret_cast<const char*>(&number), sizeof(T));
  }

  void write_sized(std::string_view bytes) {
    append_zigzag(std::ssize(bytes), out_);
    out_ += bytes;
  }

  void write_bytes(const AvroType& type, const Value& value, Place place) {
    std::optional<std::string> bytes;
    if (value.is(Kind::kBytes)) {
      bytes = value.text();
    } else if (place.in_default && value.is(Kind::kString)) {
      bytes = default_bytes(value.text());
    } else {
      bytes = encode_binary(type, value);
    }
    if (!bytes) bytes = parse_bytea(value.text());
    if (!bytes) bytes = base64_decode(value.text());
    if (!bytes && type.logical == AvroLogical::kUuid) throw FormatError("the schema expects a UUID, but the string is not one");
    if (!bytes) throw FormatError("the schema expects bytes, but the string is not base64 or PostgreSQL's \\x and hex digits");
    if (type.kind == AvroKind::kBytes) return write_sized(*bytes);
    if (std::ssize(*bytes) != type.size) throw FormatError(fmt::format("expected {} bytes, found {}", type.size, bytes->size()));
    out_ += *bytes;
  }

  [[nodiscard]] bool ignores_unknown_fields(Place place) const { return options_.ignore_unknown_fields || place.in_default; }

  // Aliases apply only to reading.
  static std::optional<std::size_t> field_index(const AvroType& type, std::string_view name) {
    const auto found = type.index.find(name);
    if (type.kind != AvroKind::kRecord || found == type.index.end() || type.fields[found->second].name != name) return std::nullopt;
    return found->second;
  }

  static bool knows_all_fields(const AvroType& type, const Value& record) {
    return std::ranges::all_of(record.fields(), [&](const transform::Field& field) { return field_index(type, field.name).has_value(); });
  }

  void write_record(const AvroType& type, const Value& record, Place place) {
    std::vector<const Value*> values(type.fields.size());
    for (const transform::Field& field : record.fields()) {
      if (const std::optional<std::size_t> index = field_index(type, field.name)) {
        values[*index] = &field.value;
      } else if (ignores_unknown_fields(place)) {
        ++dropped_fields_;
      } else {
        throw FormatError(fmt::format("{} has no field \"{:.100}\"; delete it, or set ignore_unknown_fields", type.name, field.name));
      }
    }
    for (std::size_t i = 0; i < values.size(); ++i) {
      const AvroField& field = type.fields[i];
      const Value* const value = values[i] != nullptr ? values[i] : field.fallback;
      Place inner = place;
      inner.in_default = place.in_default || values[i] == nullptr;
      const Value null;
      try {
        write(*field.type, value != nullptr ? *value : null, inner);
      } catch (const AvroLimitError&) {
        throw;
      } catch (const FormatError& e) {
        throw FormatError(fmt::format("field \"{}\": {}", field.name, value != nullptr ? e.what() : "it is missing and has no default"));
      }
    }
  }

  void write_block(const AvroType& element, const Value& value, Place place) {
    if (const std::int64_t count = std::ssize(value.items()) + std::ssize(value.fields()); count > 0) append_zigzag(count, out_);
    for (Value& item : value.items()) {
      if (place.in_array_text) item = postgres_element_as(scalar_kind(element), item);
      write(element, item, place);
    }
    for (const transform::Field& field : value.fields()) {
      write_sized(field.name);
      write(element, field.value, place);
    }
    append_zigzag(0, out_);
  }

  AvroOptions options_;
  std::string& out_;
  Arena scratch_;
  std::map<std::pair<const AvroType*, const Value*>, Choice> choices_;
  std::size_t default_values_ = 0;
  std::size_t dropped_fields_ = 0;
};

}  // namespace

void encode_avro(const AvroType& type, const Value& value, const AvroOptions& options, std::string& out) {
  AvroEncoder(options, out).write(type, value, {});
}

std::string encode_avro_default(const AvroField& field) {
  std::string out;
  try {
    AvroEncoder({}, out).write(*field.type, *field.fallback, {.in_default = true});
  } catch (const FormatError& e) {
    throw FormatError(fmt::format("the default of \"{}\" is invalid: {}", field.name, e.what()));
  }
  return out;
}

}  // namespace sluice::format
