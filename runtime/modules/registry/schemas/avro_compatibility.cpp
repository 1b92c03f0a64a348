// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "runtime/modules/registry/schemas/avro.hpp"
#include "runtime/modules/registry/schemas/proof.hpp"

namespace sluice::registry::schemas {
namespace {

struct AvroGoal {
  const AvroType* reader = nullptr;
  const AvroType* writer = nullptr;
  const AvroType* record = nullptr;  // the reader's record and field that hold the type
  std::string_view field{};
};

bool is_avro_promotion(AvroKind reader, AvroKind writer) {
  if (reader == AvroKind::kString) return writer == AvroKind::kBytes;
  if (reader == AvroKind::kBytes) return writer == AvroKind::kString;
  return writer >= AvroKind::kInt && writer < reader && reader <= AvroKind::kDouble;
}

class AvroProof final : public Proof<AvroGoal> {
 private:
  // A reader's union, indexed so that large unions do not take quadratic time.
  struct Branches {
    std::multimap<std::string_view, const AvroType*> named;  // by name and by alias, without namespace
    std::vector<const AvroType*> unnamed;
  };

  void examine(const AvroGoal& goal) override {
    const AvroType& reader = *goal.reader;
    const AvroType& writer = *goal.writer;
    if (writer.kind == AvroKind::kUnion) {
      for (const AvroType* branch : writer.children) require({&reader, branch, goal.record, goal.field});
    } else if (reader.kind == AvroKind::kUnion) {
      examine_union(goal);
    } else if (reader.kind != writer.kind) {
      if (!is_avro_promotion(reader.kind, writer.kind))
        object(goal, "TYPE_MISMATCH", "the reader's type {} cannot read the writer's type {}", reader.branch_name(), writer.branch_name());
    } else if (!names_match(reader, writer)) {
      object(goal, "NAME_MISMATCH", "the reader's type {} has no alias for the writer's type {}", reader.full_name, writer.full_name);
    } else if (reader.kind == AvroKind::kRecord) {
      examine_fields(reader, writer);
    } else if (reader.kind == AvroKind::kEnum) {
      examine_symbols(goal);
    } else if (reader.size != writer.size) {
      object(goal, "FIXED_SIZE_MISMATCH", "{} has {} bytes in the reader and {} in the writer", reader.full_name, reader.size, writer.size);
    } else if (reader.logical == format::AvroLogical::kDecimal && writer.logical == reader.logical && reader.scale != writer.scale) {
      object(goal, "DECIMAL_SCALE_MISMATCH", "the decimal has the scale {} in the reader and {} in the writer", reader.scale, writer.scale);
    } else if (!reader.children.empty()) {
      require({reader.children.front(), writer.children.front(), goal.record, goal.field});
    }
  }

  bool names_match(const AvroType& reader, const AvroType& writer) {
    if (reader.name == writer.name) return true;
    spend(reader.aliases.size() + reader.definition.fields().size());
    const std::vector<std::string> aliases = avro_aliases(reader);
    return std::ranges::find(aliases, writer.full_name) != aliases.end();
  }

  const Branches& branches_of(const AvroType& type) {
    const auto [found, is_new] = unions_.try_emplace(&type);
    if (!is_new) return found->second;
    for (const AvroType* branch : type.children) {
      spend(1 + branch->aliases.size());
      if (branch->full_name.empty()) {
        found->second.unnamed.push_back(branch);
        continue;
      }
      found->second.named.emplace(branch->name, branch);
      for (const std::string_view alias : branch->aliases) found->second.named.emplace(alias, branch);
    }
    return found->second;
  }

  void examine_union(const AvroGoal& goal) {
    const AvroType& writer = *goal.writer;
    const Branches& branches = branches_of(*goal.reader);
    std::vector<AvroGoal> candidates;
    const auto consider = [&](const AvroType* branch) {
      spend(1);
      if (branch->kind == writer.kind || is_avro_promotion(branch->kind, writer.kind))
        candidates.push_back({branch, &writer, goal.record, goal.field});
    };
    for (const AvroType* branch : branches.unnamed) consider(branch);
    for (auto [named, end] = branches.named.equal_range(writer.name); named != end; ++named) {
      // A decoder takes the branch with the same full name, even if another would fit.
      if (named->second->full_name == writer.full_name) return require({named->second, &writer, goal.record, goal.field});
      consider(named->second);
    }
    if (!require_one(candidates))
      object(goal, "MISSING_UNION_BRANCH", "no branch of the reader's union can read the writer's type {}", writer.branch_name());
  }

  void examine_fields(const AvroType& reader, const AvroType& writer) {
    const std::span<Value> written = format::member(reader.definition, "fields").items();
    spend(reader.definition.fields().size());
    for (std::size_t i = 0; i < reader.fields.size(); ++i) {
      const format::AvroField& field = reader.fields[i];
      bool is_written = false;
      const auto match = [&](std::string_view name) {
        spend(1 + name.size() / 64);
        const auto found = writer.index.find(name);
        // The index also holds the writer's aliases, which play no part in resolution.
        if (found == writer.index.end() || writer.fields[found->second].name != name) return;
        is_written = true;
        require({field.type, writer.fields[found->second].type, &reader, field.name});
      };
      match(field.name);
      spend(written[i].fields().size() / 16);
      for (const Value& alias : format::member(written[i], "aliases").items()) match(alias.text());
      if (!is_written && field.fallback == nullptr) {
        object({.record = &reader, .field = field.name}, "READER_FIELD_MISSING_DEFAULT_VALUE",
               "the writer does not have this field, and the reader gives it no default");
      }
    }
  }

  void examine_symbols(const AvroGoal& goal) {
    const AvroType& reader = *goal.reader;
    if (reader.default_symbol != nullptr && reader.default_symbol->is(Kind::kString) &&
        reader.index.contains(reader.default_symbol->text()))
      return;
    std::vector<std::string_view> missing;
    for (const std::string_view symbol : goal.writer->symbols) {
      spend(1 + symbol.size() / 64);
      if (!reader.index.contains(symbol)) missing.push_back(symbol);
    }
    if (!missing.empty())
      object(goal, "MISSING_ENUM_SYMBOLS", "the reader's enum {} has no default and lacks {}", reader.full_name, fmt::join(missing, ", "));
  }

  template <typename... Args>
  void object(const AvroGoal& goal, std::string_view code, std::string_view reason, const Args&... args) {
    refute([&] {
      const std::string place = goal.record != nullptr ? fmt::format("field '{}' of {}: ", goal.field, goal.record->full_name) : "";
      return fmt::format("{}: {}{}", code, place, fmt::format(fmt::runtime(reason), args...));
    });
  }

  std::map<const AvroType*, Branches> unions_;
};

}  // namespace

std::vector<std::string> compare_avro(const AvroType& reader, const AvroType& writer) {
  return AvroProof().objections({.reader = &reader, .writer = &writer});
}

}  // namespace sluice::registry::schemas
