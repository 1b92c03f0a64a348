// SPDX-License-Identifier: Apache-2.0
// The rules of Confluent's registry. Fields are matched by number, and messages by name.
#include <fmt/format.h>

#include "runtime/modules/registry/schemas/proof.hpp"
#include "runtime/modules/registry/schemas/protobuf.hpp"

namespace sluice::registry::schemas {
namespace {

using ProtoField = pb::FieldDescriptor;

// Null pointers stand for the two files.
struct ProtoGoal {
  const pb::Descriptor* reader = nullptr;
  const pb::Descriptor* writer = nullptr;
};

// Types with the same result have the same encoding.
ProtoField::Type proto_encoding(const ProtoField& field) {
  switch (field.type()) {
    case ProtoField::TYPE_INT32:
    case ProtoField::TYPE_UINT32:
    case ProtoField::TYPE_UINT64:
    case ProtoField::TYPE_BOOL:
    case ProtoField::TYPE_ENUM:
      return ProtoField::TYPE_INT64;
    case ProtoField::TYPE_SINT32:
      return ProtoField::TYPE_SINT64;
    case ProtoField::TYPE_SFIXED32:
      return ProtoField::TYPE_FIXED32;
    case ProtoField::TYPE_SFIXED64:
      return ProtoField::TYPE_FIXED64;
    case ProtoField::TYPE_STRING:
      return ProtoField::TYPE_BYTES;
    default:
      return field.type();
  }
}

std::string proto_type_text(const ProtoField& field) {
  if (field.is_map()) return "map";
  if (field.message_type() != nullptr) return field.message_type()->full_name();
  return field.enum_type() != nullptr ? field.enum_type()->full_name() : field.type_name();
}

std::string_view name_in_package(const pb::Descriptor& type) {
  const std::string& package = type.file()->package();
  return std::string_view(type.full_name()).substr(package.empty() ? 0 : package.size() + 1);
}

class ProtoProof final : public Proof<ProtoGoal> {
 public:
  ProtoProof(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) : reader_(reader), writer_(writer) {}

 private:
  void examine(const ProtoGoal& goal) override {
    if (goal.writer == nullptr) return examine_files();
    const pb::Descriptor& reader = *goal.reader;
    const pb::Descriptor& writer = *goal.writer;
    for (int i = 0; i < writer.nested_type_count(); ++i)
      match_message(reader.FindNestedTypeByName(writer.nested_type(i)->name()), *writer.nested_type(i));
    spend(static_cast<std::size_t>(reader.field_count()) + static_cast<std::size_t>(writer.field_count()));
    for (int i = 0; i < writer.field_count(); ++i) {
      const ProtoField& written = *writer.field(i);
      if (const ProtoField* const read = reader.FindFieldByNumber(written.number())) {
        examine_field(*read, *read, written);
      } else if (written.is_required()) {
        object("REQUIRED_FIELD_REMOVED", written, "the reader lacks this required field");
      }
    }
    for (int i = 0; i < reader.field_count(); ++i) {
      if (!reader.field(i)->is_required()) continue;
      const ProtoField* const written = writer.FindFieldByNumber(reader.field(i)->number());
      if (written == nullptr) {
        object("REQUIRED_FIELD_ADDED", *reader.field(i), "the writer lacks this required field");
      } else if (!written->is_required()) {
        object("REQUIRED_FIELD_ADDED", *reader.field(i), "the writer may omit this required field");
      }
    }
    for (int i = 0; i < writer.real_oneof_decl_count(); ++i) examine_written_oneof(reader, *writer.oneof_decl(i));
    for (int i = 0; i < reader.real_oneof_decl_count(); ++i) examine_read_oneof(*reader.oneof_decl(i), writer);
  }

  void examine_files() {
    if (reader_.package() != writer_.package()) {
      refute([&] {
        return fmt::format("PACKAGE_CHANGED: the package is '{}' in the reader and '{}' in the writer", reader_.package(),
                           writer_.package());
      });
    }
    for (int i = 0; i < writer_.message_type_count(); ++i)
      match_message(reader_.FindMessageTypeByName(writer_.message_type(i)->name()), *writer_.message_type(i));
  }

  void match_message(const pb::Descriptor* reader, const pb::Descriptor& writer) {
    // The types of maps and groups are compared through their fields.
    if (writer.options().map_entry() || format::is_proto_group(writer)) return;
    if (reader != nullptr) return require({reader, &writer});
    refute([&] { return fmt::format("MESSAGE_REMOVED: the reader lacks the message {}", writer.full_name()); });
  }

  // `subject` is the field to name: `reader` itself, or the map whose key or value it is.
  void examine_field(const ProtoField& subject, const ProtoField& reader, const ProtoField& writer) {
    const auto differ = [&](std::string_view code) {
      object(code, subject,
             fmt::format("the reader's type {} cannot read the writer's type {}", proto_type_text(reader), proto_type_text(writer)));
    };
    const pb::Descriptor* const read = reader.message_type();
    const pb::Descriptor* const written = writer.message_type();
    if (reader.is_map() != writer.is_map() || (read == nullptr) != (written == nullptr)) return differ("FIELD_KIND_CHANGED");
    if (proto_encoding(reader) != proto_encoding(writer))
      return differ(read != nullptr ? "FIELD_KIND_CHANGED" : "FIELD_SCALAR_KIND_CHANGED");
    if (reader.is_map()) {
      for (int i = 0; i < 2; ++i) examine_field(subject, *read->field(i), *written->field(i));
    } else if (read != nullptr) {
      if (name_in_package(*read) != name_in_package(*written)) return differ("FIELD_NAMED_TYPE_CHANGED");
      require({read, written});
    } else if (proto_encoding(reader) != ProtoField::TYPE_BYTES && reader.label() != writer.label() && has_label(reader) &&
               has_label(writer)) {
      object("FIELD_NUMERIC_LABEL_CHANGED", subject, "the label (optional, required or repeated) of this number differs");
    } else if (writer.is_packed() && !reader.is_repeated()) {
      // Confluent accepts this for a field without a label, but the reader would skip every value.
      object("FIELD_NUMERIC_LABEL_CHANGED", subject, "the writer's field is repeated and packed, and the reader's is not repeated");
    }
  }

  static bool has_label(const ProtoField& field) { return !field.is_optional() || field.has_optional_keyword(); }

  // A oneof may be removed as a whole, but not in part.
  void examine_written_oneof(const pb::Descriptor& reader, const pb::OneofDescriptor& oneof) {
    const pb::OneofDescriptor* const namesake = reader.FindOneofByName(oneof.name());
    bool survives = namesake != nullptr && !namesake->is_synthetic();
    for (int i = 0; i < oneof.field_count(); ++i) survives = survives || reader.FindFieldByNumber(oneof.field(i)->number()) != nullptr;
    for (int i = 0; survives && i < oneof.field_count(); ++i) {
      if (reader.FindFieldByNumber(oneof.field(i)->number()) == nullptr)
        object("ONEOF_FIELD_REMOVED", *oneof.field(i), "the reader lacks this member of a oneof");
    }
  }

  // Fields that the writer can set together must not exclude each other in the reader.
  void examine_read_oneof(const pb::OneofDescriptor& oneof, const pb::Descriptor& writer) {
    std::set<const pb::OneofDescriptor*> oneofs;
    std::size_t plain_fields = 0;
    const ProtoField* moved = nullptr;
    for (int i = 0; i < oneof.field_count(); ++i) {
      const ProtoField* const written = writer.FindFieldByNumber(oneof.field(i)->number());
      if (written == nullptr) continue;
      const bool is_plain = written->real_containing_oneof() == nullptr;
      plain_fields += is_plain ? 1 : 0;
      if (is_plain || (oneofs.insert(written->real_containing_oneof()).second && plain_fields == 0)) moved = oneof.field(i);
    }
    if (moved == nullptr || plain_fields + oneofs.size() <= 1) return;
    object(plain_fields > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF", *moved,
           fmt::format("the writer can set it together with another member of the reader's oneof '{}'", oneof.name()));
  }

  void object(std::string_view code, const ProtoField& field, std::string_view reason) {
    refute([&] {
      return fmt::format("{}: field '{}' (number {}) of {}: {}", code, field.name(), field.number(), field.containing_type()->full_name(),
                         reason);
    });
  }

  const pb::FileDescriptor& reader_;
  const pb::FileDescriptor& writer_;
};

}  // namespace

std::vector<std::string> compare_protobuf(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer) {
  return ProtoProof(reader, writer).objections({});
}

}  // namespace sluice::registry::schemas
