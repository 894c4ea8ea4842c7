// SPDX-License-Identifier: BSD-2-Clause
/*
 * What an earlier release stored opens whole. The arguments are a count of fields, a log entry and a snapshot of that release, with
 * one object of each table. Each of their fields is set, to a value that follows from its name.
 *
 * To add a format, build this file at its last commit and run it with --write ENTRY SNAPSHOT.
 */
#include "tests/unit/control/store/store_fixture.h"

#include <stdlib.h>

enum { BYTES_MAX = 1 << 20 };

static const ProtobufCMessageDescriptor *const types[] = {
    &fl__cluster__descriptor, &fl__node__descriptor,   &fl__network__descriptor, &fl__service__descriptor,
    &fl__task__descriptor,    &fl__secret__descriptor, &fl__config__descriptor,  &fl__volume__descriptor};
static const char *entry_path, *snapshot_path;
static unsigned long field_count;
static uint8_t bytes[BYTES_MAX];

union value {
	uint32_t u32;
	uint64_t u64;
	ProtobufCBinaryData data;
	void *pointer;
};

static void *member(const ProtobufCMessage *message, unsigned int offset)
{
	return (char *)(uintptr_t)message + offset;
}

/* Of any field but a message. Returns the size of its C type. */
static size_t value_of(const ProtobufCFieldDescriptor *field, union value *value)
{
	const ProtobufCEnumDescriptor *choices = field->descriptor;
	uint32_t number = 0;

	for (const char *c = field->name; *c; c++)
		number = (number * 31 + (uint8_t)*c) % 60000 + 1;
	switch (field->type) {
	case PROTOBUF_C_TYPE_STRING:
		value->pointer = t(field->name);
		return sizeof(value->pointer);
	case PROTOBUF_C_TYPE_BYTES:
		value->data = (ProtobufCBinaryData){strlen(field->name), (uint8_t *)t(field->name)};
		return sizeof(value->data);
	case PROTOBUF_C_TYPE_ENUM:
		value->u32 = (uint32_t)choices->values[choices->n_values > 1].value;
		return sizeof(value->u32);
	case PROTOBUF_C_TYPE_BOOL:
		value->u32 = true;
		return sizeof(value->u32);
	case PROTOBUF_C_TYPE_INT64:
	case PROTOBUF_C_TYPE_SINT64:
	case PROTOBUF_C_TYPE_SFIXED64:
	case PROTOBUF_C_TYPE_UINT64:
	case PROTOBUF_C_TYPE_FIXED64:
	case PROTOBUF_C_TYPE_DOUBLE:
		value->u64 = (uint64_t)number << 32 | number;
		return sizeof(value->u64);
	default:
		value->u32 = number;
		return sizeof(value->u32);
	}
}

/* Lists get one element. It is never freed. */
static ProtobufCMessage *make(const ProtobufCMessageDescriptor *type) // NOLINT(misc-no-recursion)
{
	ProtobufCMessage *message = malloc(type->sizeof_message);

	protobuf_c_message_init(type, message);
	for (const ProtobufCFieldDescriptor *f = type->fields; f < type->fields + type->n_fields; f++) {
		void *place = member(message, f->offset);
		size_t size = sizeof(void *);
		union value value;

		if (f->type == PROTOBUF_C_TYPE_MESSAGE)
			value.pointer = make(f->descriptor);
		else
			size = value_of(f, &value);
		if (f->label == PROTOBUF_C_LABEL_REPEATED) {
			*(size_t *)member(message, f->quantifier_offset) = 1;
			place = *(void **)place = malloc(size);
		} else if (f->quantifier_offset) {
			*(protobuf_c_boolean *)member(message, f->quantifier_offset) = true;
		}
		memcpy(place, &value, size);
	}
	return message;
}

/* NULL: the field is absent. */
static const void *find_value(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *f)
{
	void *const *place = member(message, f->offset);

	if (f->label == PROTOBUF_C_LABEL_REPEATED)
		return *(size_t *)member(message, f->quantifier_offset) ? *place : NULL;
	if (f->quantifier_offset)
		return *(protobuf_c_boolean *)member(message, f->quantifier_offset) ? place : NULL;
	return *place && *place != f->default_value ? place : NULL;
}

/* The versions and the times. */
static bool is_set_by_the_store(const ProtobufCMessageDescriptor *type, const ProtobufCFieldDescriptor *f)
{
	return (store_table_of(type) && f->id >= 2 && f->id <= 4) ||
	       (type == &fl__service__descriptor && !strcmp(f->name, "spec_version"));
}

/* Returns the number of fields that are set. */
static unsigned int check(const ProtobufCMessage *message) // NOLINT(misc-no-recursion)
{
	const ProtobufCMessageDescriptor *type = message->descriptor;
	unsigned int count = 0;

	if (message->n_unknown_fields)
		fail_msg("%s has lost its field %u", type->name, message->unknown_fields->tag);
	for (const ProtobufCFieldDescriptor *f = type->fields; f < type->fields + type->n_fields; f++) {
		const void *found = find_value(message, f);
		union value wanted;
		const size_t size = value_of(f, &wanted);

		count += found != NULL;
		if (!found || is_set_by_the_store(type, f))
			continue;
		if (f->type == PROTOBUF_C_TYPE_MESSAGE)
			count += check(*(ProtobufCMessage *const *)found);
		else if (f->type == PROTOBUF_C_TYPE_STRING)
			assert_string_equal(*(char *const *)found, f->name);
		else if (f->type == PROTOBUF_C_TYPE_BYTES)
			assert_memory_equal(((const ProtobufCBinaryData *)found)->data, f->name, strlen(f->name));
		else if (memcmp(found, &wanted, size) != 0)
			fail_msg("%s.%s has another value", type->name, f->name);
	}
	return count;
}

static unsigned int check_store(void)
{
	unsigned int count = 0;

	for (size_t i = 0; i < COUNT(types); i++) {
		const ProtobufCMessage *object = store_get(store_now(store), store_table_of(types[i]), "id");

		assert_non_null(object);
		count += check(object);
	}
	return count;
}

static size_t read_file(const char *path)
{
	FILE *file = fopen(path, "rbe");
	size_t size;

	assert_non_null(file);
	size = fread(bytes, 1, sizeof(bytes), file);
	fclose(file);
	return size;
}

static void write_file(const char *path, const void *data, size_t size)
{
	FILE *file = fopen(path, "wbe");

	assert_non_null(file);
	assert_int_equal(fwrite(data, 1, size, file), size);
	assert_int_equal(fclose(file), 0);
}

static void write_fixture(void **state)
{
	struct store_snapshot *snapshot;
	const void *entry;
	size_t size;

	(void)state;
	for (size_t i = 0; i < COUNT(types); i++)
		assert_int_equal(transaction_create(transaction, make(types[i])), 0);
	entry = transaction_bytes(transaction, &size);
	write_file(entry_path, entry, size);
	apply();
	snapshot = store_snapshot_new(store_now(store));
	assert_int_equal(store_snapshot_read(snapshot, bytes, sizeof(bytes), &size), 0);
	write_file(snapshot_path, bytes, size);
	print_message("%u fields\n", check_store());
}

static void the_log_entry_applies_whole(void **state)
{
	struct store_result result = {0};

	(void)state;
	assert_int_equal(store_apply(store, 1, bytes, read_file(entry_path), &result), 0);
	store_result_clear(&result);
	assert_int_equal(check_store(), field_count);
}

static void the_snapshot_restores_whole(void **state)
{
	struct store_restore *restore = store_restore_new();

	(void)state;
	assert_int_equal(store_restore_write(restore, bytes, read_file(snapshot_path)), 0);
	assert_int_equal(store_restore_finish(restore, store), 0);
	store_restore_free(restore);
	assert_int_equal(check_store(), field_count);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {STORE_TEST(the_log_entry_applies_whole), STORE_TEST(the_snapshot_restores_whole)};
	const struct CMUnitTest writer[] = {STORE_TEST(write_fixture)};

	if (argc != 4)
		return 2;
	field_count = strtoul(argv[1], NULL, 10);
	entry_path = argv[argc - 2];
	snapshot_path = argv[argc - 1];
	return !strcmp(argv[1], "--write") ? cmocka_run_group_tests(writer, NULL, NULL) : cmocka_run_group_tests(tests, NULL, NULL);
}
